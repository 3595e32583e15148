#pragma once
// Which types and queries of a kind a client may use.

#include "signet/turn.hpp"

#include <functional>

namespace signet::bots {

inline constexpr std::string_view client_name_rule = "1 to 64 characters from A-Z a-z 0-9 _ - .";
bool is_client_name(std::string_view name);

struct client_attempt {
  std::string_view actor; ///< KIND/KEY, or only the kind
  std::string_view name;  ///< of a type or a query
  /// A name that is open and belongs to a query opens only that query, so that read access never includes a write.
  bool is_type = false;
};

struct client_refusal {
  bool is_closed = false; ///< to all clients
  std::string sentence;
};

/// Nothing: the client may do that. `has_name` tells whether a name of the manifest stands for this client.
std::optional<client_refusal> check_client(const program_manifest& program, const client_attempt& attempt,
                                           const std::function<bool(const std::string&)>& has_name);

} // namespace signet::bots
