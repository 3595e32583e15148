#pragma once
// Key rotation and connect tokens for an identity of this home.

#include "clients/cpp/client.hpp"

namespace signet::client_core {

struct key_rotation {
  own_identity identity;
  log_index index{};           ///< The old keys are revoked from this log index on.
  std::size_t unconfirmed = 0; ///< Messages that were signed with the old key and have no receipt.
};
/// Creates new keys and publishes them. They are kept after a failure, unless the node proves a conflicting version.
result<key_rotation> rotate_identity(const home& where, const own_identity& old, const client_options& options,
                                     const warning_handler& warn);

struct token_request {
  std::string client_id; ///< Empty selects a random one.
  std::uint32_t ttl_s = 0;
  bool reusable = false;
};
struct issued_token {
  std::string client_id, password;
};
/// Signs a login for a standard MQTT client. With an invitation, the token carries a new identity. Otherwise the
/// identity is published first if the cluster does not know it.
result<issued_token> issue_token(const home& where, const own_identity& who, const client_options& options,
                                 const token_request& request, const warning_handler& warn);

} // namespace signet::client_core
