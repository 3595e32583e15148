#include "actors/session/gateway_channel.hpp"

#include "actors/bridge/link_messages.hpp"
#include "actors/session/settings.hpp"
#include "messages/mqtt/gateway_frames.hpp"

#include <caf/send.hpp>

namespace signet {

bytes& gateway_output::payload_for(std::size_t size) {
  if (waiting_.empty() || std::get<mqtt::publish>(waiting_.back()).payload.size() + size > packet_bytes_) {
    mqtt::publish next;
    next.topic = gateway_topic;
    waiting_.emplace_back(std::move(next));
  }
  return std::get<mqtt::publish>(waiting_.back()).payload;
}

void gateway_output::add_frame(bytes_view frame) {
  const std::lock_guard lock{mutex_};
  append(payload_for(frame.size()), frame);
}

void gateway_output::add_data(std::uint32_t channel, bytes_view data) {
  const std::lock_guard lock{mutex_};
  for (std::size_t at = 0; at < data.size(); at += gateway_data_bytes_max) {
    const auto part = data.subspan(at, std::min(data.size() - at, gateway_data_bytes_max));
    append_channel_data(payload_for(part.size()), channel, part);
  }
}

void gateway_output::flush(bool is_last) {
  std::unique_lock lock{mutex_};
  if (is_congested_ || waiting_.empty())
    return;
  while (!waiting_.empty() && link->queued() <= packet_bytes_ && link->gather(waiting_.front()))
    waiting_.pop_front();
  if (link->is_closed())
    waiting_.clear();
  const bool is_congested = is_congested_ = !waiting_.empty();
  lock.unlock();
  link->send_gathered(is_last);
  if (is_congested)
    on_congestion_();
}

void gateway_output::retry() {
  std::unique_lock lock{mutex_};
  is_congested_ = false;
  lock.unlock();
  flush(false);
}

gateway_channel::gateway_channel(std::shared_ptr<gateway_output> output, std::uint32_t number,
                                 std::size_t queued_bytes_max)
    : output_{std::move(output)}, number_{number},
      queued_bytes_max_{queued_bytes_max}, decoder_{mqtt::role::client, mqtt::limits{.property_bytes_max = 9216}},
      packet_bytes_max_{session_settings{}.connect_bytes_max} {}

bool gateway_channel::gather(const mqtt::packet& packet) {
  const auto raw = mqtt::encode(packet, mqtt::role::server, mqtt::protocol_version::v5);
  if (!raw || is_closed_ || unread_bytes_ + raw->size() > queued_bytes_max_)
    return false;
  unread_bytes_ += raw->size();
  output_->add_data(number_, *raw);
  return true;
}

bool gateway_channel::offer(const mqtt::packet& packet) {
  const bool is_taken = gather(packet);
  send_gathered(false);
  return is_taken;
}

void gateway_channel::allow(link_state, std::size_t packet_bytes_max) { packet_bytes_max_ = packet_bytes_max; }

void gateway_channel::close() {
  if (is_closed_.exchange(true))
    return;
  bytes frame;
  append(frame, gateway_frame{gateway_frame::kind::close, number_});
  output_->add_frame(frame);
  output_->flush(false);
}

/// A channel cannot stop reading without stopping all others, so one whose session falls far behind is closed.
bool gateway_channel::take(bytes_view data) {
  constexpr std::size_t unhandled_bytes_max = 16 << 20;
  decoder_.set_packet_size_max(packet_bytes_max_);
  decoder_.append(data);
  packets_arrived arrived;
  for (auto next = decoder_.next(); !std::holds_alternative<mqtt::need_more>(next); next = decoder_.next()) {
    auto* const packet = std::get_if<mqtt::packet>(&next);
    if (packet == nullptr)
      return false;
    arrived.packets.push_back(std::move(*packet));
  }
  if (arrived.packets.empty())
    return true;
  arrived.credit = decoder_.consumed() - std::exchange(decoded_bytes_, decoder_.consumed());
  const auto to = caf::actor_cast<caf::actor>(session);
  if (!to || (unhandled_bytes_ += arrived.credit) > unhandled_bytes_max)
    return false;
  caf::anon_send(to, std::move(arrived));
  return true;
}

} // namespace signet
