#include "actors/bots/hosting/executor_session.hpp"

#include "signet/turn_json.hpp"

namespace signet {
namespace {

constexpr std::size_t executor_message_bytes_max = 2 * bots::request_bytes_max;

} // namespace

executor_session::~executor_session() {
  send_(node_, executor_frame{executor_frame::kind::reset, is_leader_, id_, 0, bot_}.encode());
}

void executor_session::open(std::uint64_t term) {
  offer(executor_frame{executor_frame::kind::open, true, id_, term, bot_}.encode());
}

void executor_session::send(const executor_message& message) {
  const auto whole = message.encode();
  for (bytes_view rest = whole; !rest.empty() && failure_.empty();) {
    const auto chunk = rest.first(std::min(rest.size(), executor_frame::chunk_bytes_max));
    rest = rest.subspan(chunk.size());
    const auto what = rest.empty() ? executor_frame::kind::last : executor_frame::kind::part;
    unsent_.push_back(executor_frame{what, is_leader_, id_, sent_++, bot_, to_bytes(chunk)}.encode());
  }
  flush();
}

void executor_session::flush() {
  while (!unsent_.empty() && failure_.empty() && offer(unsent_.front()))
    unsent_.pop_front();
}

bool executor_session::offer(bytes_view frame) {
  const auto sent = send_(node_, frame);
  if (sent == link_sent::no_link)
    failure_ = "the link is down";
  return sent == link_sent::queued;
}

std::optional<executor_message> executor_session::receive(const executor_frame& frame) {
  if (!failure_.empty() || frame.what == executor_frame::kind::open)
    return std::nullopt;
  silent_ticks_ = 0;
  if (frame.what == executor_frame::kind::reset)
    failure_ = "it has ended the session";
  else if (frame.number != received_++)
    failure_ = "a frame was lost";
  else if (incomplete_.size() + frame.chunk.size() > executor_message_bytes_max)
    failure_ = "it has sent a message that is too large";
  if (!failure_.empty())
    return std::nullopt;
  flush();
  append(incomplete_, frame.chunk);
  if (frame.what == executor_frame::kind::part)
    return std::nullopt;
  auto message = executor_message::decode(std::exchange(incomplete_, {}));
  if (!message)
    failure_ = "it has sent a malformed message";
  return message;
}

void executor_session::tick() {
  if (++silent_ticks_ > executor_silent_ticks_max && failure_.empty())
    failure_ = "it does not answer";
  flush();
}

void reset_unknown_session(const peer_sender& send, const std::string& node, const executor_frame& frame) {
  if (frame.what != executor_frame::kind::reset)
    send(node, executor_frame{executor_frame::kind::reset, !frame.to_executor, frame.session, 0, frame.bot}.encode());
}

} // namespace signet
