#include "messages/mqtt/gateway_frames.hpp"

#include <algorithm>
#include <utility>

namespace signet {

void append(bytes& out, const gateway_frame& what) {
  out.push_back(std::to_underlying(what.what));
  append_u32(out, what.number);
  append_u32(out, static_cast<std::uint32_t>(what.content.size()));
  append(out, what.content);
}

void append_channel_data(bytes& out, std::uint32_t channel, bytes_view data) {
  while (!data.empty()) {
    const auto part = data.first(std::min(data.size(), gateway_data_bytes_max));
    append(out, gateway_frame{gateway_frame::kind::data, channel, part});
    data = data.subspan(part.size());
  }
}

std::optional<std::vector<gateway_frame>> parse_gateway_frames(bytes_view payload) {
  constexpr std::size_t head_bytes = 9;
  std::vector<gateway_frame> out;
  while (!payload.empty()) {
    if (payload.size() < head_bytes || payload[0] > std::to_underlying(gateway_frame::kind::write_before_batch))
      return std::nullopt;
    const std::size_t size = read_u32(&payload[5]);
    if (size > payload.size() - head_bytes)
      return std::nullopt;
    out.push_back({gateway_frame::kind{payload[0]}, read_u32(&payload[1]), payload.subspan(head_bytes, size)});
    payload = payload.subspan(head_bytes + size);
  }
  return out;
}

} // namespace signet
