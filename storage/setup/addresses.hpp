#pragma once
// Addresses as an operator writes them. The check of a file, the doctor and everything that listens ask here, so they
// agree.
#include "messages/errors.hpp"

#include <array>
#include <cstdint>

namespace signet {

struct endpoint {
  std::string host;
  std::uint16_t port = 0;
  bool operator==(const endpoint&) const = default;
  bool is_loopback() const { return host.starts_with("127.") || host == "::1"; }
  /// All of this machine: good to listen on, but nobody can dial it.
  bool is_wildcard() const { return host == "0.0.0.0" || host == "::"; }
};

/// "host:port", [::1]:port for IPv6; localhost is 127.0.0.1. Errors here and below: configuration, with what to write.
result<endpoint> parse_endpoint(std::string_view text);
/// The same for listening: its host is an IP address.
result<endpoint> parse_listener(std::string_view text);
/// Where a node listens that others dial as `link`: there, or for a name on all addresses. What a name stands for may
/// lie beyond a NAT, change, or not be known yet.
std::string listener_for_link(const std::string& link);
/// Takes the address as a node does, and gives it back. 0, or errno.
int try_listening(const endpoint& at);

/// An IPv4 address is its IPv6 form, ::ffff:a.b.c.d.
struct address_range {
  using address = std::array<std::uint8_t, 16>;
  address first{};
  unsigned bits = 128;
  bool holds(const address& which) const;
};
/// "10.0.0.5", "10.0.0.0/24", "fd00::/8"
result<address_range> parse_address_range(const std::string& text);

} // namespace signet
