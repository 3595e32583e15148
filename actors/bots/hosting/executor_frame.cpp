#include "actors/bots/hosting/executor_frame.hpp"

namespace signet {
namespace {

constexpr std::size_t executor_frame_head_bytes = 1 + 1 + 8 + 8 + 1, executor_message_head_bytes = 1 + 3 * 8;

} // namespace

bytes executor_frame::encode() const {
  bytes out;
  out.reserve(executor_frame_head_bytes + bot.size() + chunk.size());
  out.push_back(static_cast<std::uint8_t>(what));
  out.push_back(to_executor ? 1 : 0);
  append_u64(out, session);
  append_u64(out, number);
  out.push_back(static_cast<std::uint8_t>(bot.size()));
  append(out, as_bytes(bot));
  append(out, chunk);
  return out;
}

std::optional<executor_frame> executor_frame::decode(bytes_view raw) {
  if (raw.size() < executor_frame_head_bytes || kind{raw[0]} > kind::reset || raw[1] > 1)
    return std::nullopt;
  const std::size_t name_bytes = raw[executor_frame_head_bytes - 1];
  const auto rest = raw.subspan(executor_frame_head_bytes);
  if (rest.size() < name_bytes || rest.size() - name_bytes > chunk_bytes_max)
    return std::nullopt;
  return executor_frame{kind{raw[0]},
                        raw[1] == 1,
                        read_u64(&raw[2]),
                        read_u64(&raw[10]),
                        std::string{as_text(rest.first(name_bytes))},
                        to_bytes(rest.subspan(name_bytes))};
}

bytes executor_message::encode() const {
  bytes out;
  out.reserve(executor_message_head_bytes + text.size());
  out.push_back(static_cast<std::uint8_t>(what));
  append_u64(out, host);
  append_u64(out, id);
  append_u64(out, value);
  append(out, as_bytes(text));
  return out;
}

std::optional<executor_message> executor_message::decode(bytes_view raw) {
  if (raw.size() < executor_message_head_bytes || kind{raw[0]} > kind::checkpoint_answer)
    return std::nullopt;
  return executor_message{kind{raw[0]}, read_u64(&raw[1]), read_u64(&raw[9]), read_u64(&raw[17]),
                          std::string{as_text(raw.subspan(executor_message_head_bytes))}};
}

} // namespace signet
