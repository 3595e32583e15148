#pragma once
// Where the requests of a bot may go: to hosts that the operator has granted, and there to no address of this machine
// or its networks that was not granted too.

#include <optional>
#include <set>
#include <string>

namespace signet {

struct http_grants {
  std::set<std::string> hosts, addresses; ///< as the two functions below write them
  bool allows_address(const std::string& address) const;
};

/// "name:port" in lower case. Nothing: it is no URL of https, or has a user in it.
std::optional<std::string> host_of_url(const std::string& url);
/// HOST[:PORT] as host_of_url() writes it, or the same with "*." in front. Nothing: it is neither.
std::optional<std::string> normal_host_pattern(const std::string& text);
/// One spelling for each address; IPv4 within IPv6 is IPv4.
std::optional<std::string> normal_address(const std::string& text);

} // namespace signet
