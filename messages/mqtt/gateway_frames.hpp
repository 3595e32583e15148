#pragma once
// What a gateway and a node exchange in the gateway's own session (docs/reference/protocol/gateway-sessions.md). The
// payload of each PUBLISH is a sequence of frames:
//
//   frame = kind u8 ‖ number u32 ‖ size u32 ‖ content

#include "messages/bytes.hpp"

#include <optional>
#include <vector>

namespace signet {

inline constexpr std::string_view gateway_topic = "signet/v1/gateway";
inline constexpr std::size_t gateway_packet_bytes_max = 2 << 20;
/// Of the content of a `data` frame.
inline constexpr std::size_t gateway_data_bytes_max = 16 << 10;

struct gateway_frame {
  enum class kind : std::uint8_t {
    open,              ///< to the node: the channel `number` begins
    data,              ///< bytes of the MQTT connection in that channel
    close,             ///< the channel has ended
    credit,            ///< to the node: u32, the bytes of that channel that the gateway has read
    fence,             ///< to the node: the lease `number`, and a u32 sequence. It applies to all later batches
    status,            ///< to the node: the request `number` asks for the lease
    read,              ///< the same for rows: section u8 ‖ owner ‖ name ‖ part u16 ‖ since u64
    write,             ///< the same for a GatewayUpdated entry
    answer,            ///< to the gateway: one line of JSON, and for `read` the rows as such an entry
    write_before_batch ///< like `write`, and it may wait for the commit of the batch that follows
  };
  kind what;
  std::uint32_t number;
  bytes_view content{};
};

void append(bytes& out, const gateway_frame& what);
/// As `data` frames of the permitted size.
void append_channel_data(bytes& out, std::uint32_t channel, bytes_view data);
/// The frames point into the payload. Nothing: it is malformed.
std::optional<std::vector<gateway_frame>> parse_gateway_frames(bytes_view payload);

} // namespace signet
