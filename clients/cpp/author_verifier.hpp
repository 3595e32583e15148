#pragma once
// Checks who wrote a message: the signing key must be a sign key of the author's identity, whose chain is checked too.

#include "clients/cpp/client.hpp"
#include "messages/envelope/delivery.hpp"

namespace signet::client_core {

enum class authorship : std::uint8_t { verified, unknown_author, foreign_key };

class author_verifier {
public:
  /// Without a node, only the identities that the home has stored are known.
  author_verifier(const home& where, client* node) : where_{where}, node_{node} {}

  authorship verify(const delivered_message& message);
  /// Why the last lookup got no answer. In that case a negative verdict says nothing about the node or the author.
  const status& last_lookup() const { return last_lookup_; }

private:
  std::set<public_key> fetch_keys(const permalink& who);

  const home& where_;
  client* node_;
  std::map<permalink, std::set<public_key>> known_;
  status last_lookup_;
};

} // namespace signet::client_core
