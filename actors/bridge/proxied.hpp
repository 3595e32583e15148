#pragma once
// For whom a proxy connects: the PROXY protocol of HAProxy, versions 1 and 2, and X-Forwarded-For. Believed only from
// addresses that the operator has named. No I/O.
#include "messages/bytes.hpp"
#include "storage/setup/addresses.hpp"

#include <boost/asio/ip/address.hpp>

namespace signet::proxied {

using address = boost::asio::ip::address;

/// ::ffff:a.b.c.d is a.b.c.d.
address plain(const address& which);
bool is_among(const address& which, std::span<const address_range> proxies);

/// Neither MQTT, TLS nor the request for a WebSocket begins so.
constexpr bool begins_header(std::uint8_t first) { return first == 'P' || first == '\r'; }

struct header {
  std::size_t missing = 0;       ///< so many more bytes surely belong to it; 0: it is whole
  std::optional<address> client; ///< nothing: the proxy speaks for itself, as in a health check
};
/// `so_far`: a prefix of the header, with no bytes past its end. Returns nullopt if it is invalid or exceeds 4 KiB.
std::optional<header> read_header(bytes_view so_far);

/// The last one of a list that is no proxy: what stands before it, anybody may have written. Nothing: that is no
/// address.
std::optional<address> read_forwarded_for(std::string_view list, std::span<const address_range> proxies);

} // namespace signet::proxied
