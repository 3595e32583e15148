#pragma once
// A standby passes each connection of a client to the holder, over TLS with the gateway's key on both sides.
//
//   standby   protocol u8 ‖ the client's address ‖ the name in its certificate ‖ its serial number ‖
//             the start of its validity; these are texts, each padded with zeros to 64 bytes
//   holder    u64, the last edit of the accounts that it has; it closes the connection unless it serves
//
// The client's bytes follow, without the client's own TLS. A probe has no client.

#include "actors/bridge/client_certificate.hpp"
#include "actors/links/tls.hpp"
#include "messages/util/descriptor.hpp"
#include "storage/setup/addresses.hpp"

namespace signet::gateway {

class tunnel_end;

enum class client_protocol : std::uint8_t { mqtt, ws, http, probe };
struct forwarded_client {
  std::string address{};
  client_certificate certificate{};
};
inline constexpr std::size_t forwarded_client_bytes = 4 * client_certificate::field_bytes_max;
forwarded_client decode_forwarded_client(bytes_view encoded);

/// Connects to a listener of this process, and names the client in a PROXY header. Other processes can reach that
/// listener too, so the header also holds a secret.
result<descriptor> connect_as_proxy(std::uint16_t port, const forwarded_client& client, const digest& secret);
/// It has no serial number unless connect_as_proxy() has written this header.
client_certificate read_proxied_certificate(const digest& secret, bytes_view header);

/// What a lease says of its holder: "PROCESS HOST:PORT". The first word is the same after a restart.
std::string holder_text(const std::string& process, const std::string& link);

struct reached_holder {
  endpoint at;          ///< with an IP address
  std::uint64_t edited; ///< see above
};
/// It blocks for the lookup of the name, and for at most a second for each of its addresses.
result<reached_holder> probe_holder(const link_tls& tls, const public_key& gateway, const std::string& holder);

/// An invalid one if it has failed at once.
descriptor begin_connecting(const endpoint& to);
/// Takes a socket from begin_connecting(). After a success, the holder's answer is in the input.
void greet_holder(const std::shared_ptr<tunnel_end>& link, const link_tls& tls, const public_key& gateway,
                  client_protocol protocol, const forwarded_client& client, const std::function<void(bool)>& then);

} // namespace signet::gateway
