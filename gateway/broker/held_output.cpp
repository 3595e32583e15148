#include "gateway/broker/held_output.hpp"

#include "gateway/store/local_message.hpp"
#include "messages/util/hooks.hpp"

#include <cassert>

namespace signet::gateway {

void held_output::add(mqtt::packet packet) {
  auto& last = open_group();
  if (const auto* publish = std::get_if<mqtt::publish>(&packet)) {
    const auto size = size_in_memory(*publish);
    last.payload_bytes += size;
    payload_bytes_ += size;
  }
  last.packets.push_back(std::move(packet));
}

bool held_output::write() {
  assert(!context_.has_changes());
  if (!groups_.empty() && !groups_.back().commit)
    groups_.back().commit = SIGNET_BUG("ANSWER_BEFORE_COMMIT") ? 0 : context_.last_commit();
  for (; !groups_.empty() && context_.is_durable(*groups_.front().commit); groups_.pop_front())
    write_group(groups_.front());
  return groups_.empty();
}

void held_output::write_group(const group& next) {
  payload_bytes_ -= next.payload_bytes;
  for (const auto& packet : next.packets) {
    // What the client has sent before is still handled. The connection's actor reports the end.
    if (!peer_.link->gather(packet))
      return peer_.close();
  }
  peer_.link->send_gathered(false);
  if (next.closes)
    peer_.close();
}

} // namespace signet::gateway
