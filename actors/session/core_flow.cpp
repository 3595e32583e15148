// An attached session: sends replies, deliveries and status reports as flow control and the client's rights allow.

#include "actors/session/core.hpp"
#include "actors/session/standing.hpp"
#include "messages/envelope/delivery.hpp"

#include <algorithm>

namespace signet {

using mqtt::property_id;
using mqtt::reason_code;

void session_core::pump_inbound(bool all) {
  if (phase_ != phase::attached)
    return;
  for (auto& one : inbound_.submit_ready(now_, all))
    put(out::submit{one.slot, one.attempt, {key_.identity, key_.device, std::move(one.raw)}});
  if (inbound_.was_limited())
    report(security_kind::rate_limit, "batches");
  for (auto& answer : inbound_.take_answers()) {
    if (answer.receipt)
      publish_if_subscribed(topic_role::receipts, *answer.receipt);
    if (answer.id == 0)
      continue;
    // A PUBACK of 3.1.1 cannot say no, and this client reads no receipts: it would take the refusal for success.
    if (!v5() && answer.receipt && answer.code != reason_code::success && !subscribed_.of(topic_role::receipts))
      return close_with(close_reason::refused);
    mqtt::puback ack;
    ack.id = answer.id;
    if (v5()) {
      ack.code = answer.code;
      if (!answer.reason.empty() && facts_.problem_information)
        ack.props.add(property_id::reason_string, std::string{answer.reason});
    }
    send(std::move(ack));
  }
  if (credit_held_ > 0 && !is_full())
    put(out::give_credit{std::exchange(credit_held_, 0)});
}

void session_core::pump_delivery() {
  is_caught_up_ = false;
  const auto quality = subscribed_.of(topic_role::inbox);
  if (phase_ != phase::attached || !inbox_mine_ || !quality || payload_bytes_max_ == 0)
    return;
  if (queued_ < settings_.output_pause_bytes)
    output_paused_ = false;
  std::optional<inbox_position> end; // the views do not change within a step
  while (queued_ < settings_.output_pause_bytes) {
    if (auto again = delivery_.take_resend()) {
      if (!standing() || !deliver(again->first, again->last, resend_bytes_max_, &*again))
        return;
      continue;
    }
    if (*quality == mqtt::qos::at_least_once && !delivery_.has_room())
      return;
    if (!end)
      end = around_.reads.inbox_end(key_.identity);
    known_end_ = std::max(known_end_, *end);
    is_caught_up_ = delivery_.next() > *end && *quality == mqtt::qos::at_least_once;
    if (delivery_.next() > *end || !standing() || ration_.room() == 0)
      return;
    const bool is_rationed = facts_.asks_pulse && ration_.room() < payload_bytes_max_;
    if (!deliver(delivery_.next(),
                 is_rationed ? around_.reads.last_within(key_.identity, delivery_.next(), ration_.room()) : *end,
                 payload_bytes_max_, nullptr))
      return;
  }
  // The link has enough to write. Who takes nothing of it for too long is not waiting but stuck.
  if (const auto before = std::exchange(paused_with_, queued_);
      !std::exchange(output_paused_, true) || queued_ < before)
    paused_since_ = now_.steady;
  if (now_.steady >= paused_since_ + settings_.output_stalled_ms) {
    report(security_kind::slow_consumer, "stalled");
    close_with(close_reason::slow_consumer);
  }
}

bool session_core::deliver(inbox_position first, inbox_position last, std::size_t payload_bytes_max,
                           const delivery_in_flight* again) {
  auto pulled = around_.reads.pull(key_.identity, first, last, payload_bytes_max);
  if (!pulled)
    return false;
  send_delivery(first, std::move(*pulled), again);
  return true;
}

void session_core::send_delivery(inbox_position first, pulled messages, const delivery_in_flight* again) {
  mqtt::publish packet;
  packet.topic = topic_of(topic_role::inbox);
  packet.payload = std::move(messages.payload);
  if (again) {
    packet.quality = mqtt::qos::at_least_once;
    packet.dup = true;
    packet.id = again->id;
  } else if (subscribed_.of(topic_role::inbox) == mqtt::qos::at_least_once) {
    packet.quality = mqtt::qos::at_least_once;
    packet.id = delivery_.sent(messages.last);
    if (facts_.asks_pulse)
      ration_.sent(packet.id, packet.payload.size(), now_.steady);
  } else {
    delivery_.sent_unacknowledged(messages.last);
  }
  queued_ += packet.payload.size() + publish_overhead;
  delivered_ += value(messages.last) - value(first) + 1;
  send(std::move(packet));
}

bool session_core::standing() {
  if (standing_)
    return *standing_;
  standing_ = false;
  if (life_.expired(now_.steady)) {
    close_with(close_reason::session_expired);
    return false;
  }
  const auto [row, key] = around_.reads.find_standing(key_);
  if (const auto why = judge_standing(epoch_, row, key)) {
    // The client's own publication may have revoked its key. Nothing more is served, but the answer precedes the end.
    if (*why != close_reason::revoked_key || publications_.empty())
      close_with(*why);
    return false;
  }
  standing_ = true;
  return true;
}

// ---- watchers -------------------------------------------------------------------------------------------------------

void session_core::begin_watching() {
  if (next_picture_ == never)
    report(security_kind::watch_begun, {});
  next_picture_ = now_.steady;
  pump_pictures();
}

void session_core::pump_pictures() {
  if (phase_ != phase::attached || picture_asked_ || now_.steady < next_picture_)
    return;
  if (!subscribed_.watches()) {
    next_picture_ = never;
  } else if (queued_ >= settings_.output_pause_bytes) {
    next_picture_ = now_.steady + settings_.picture_ms; // who is slow gets fewer of them
  } else {
    picture_asked_ = true;
    put(out::ask_picture{});
  }
}

/// What it had subscribed to is not kept for its next connection: that one is to hear that it may not.
void session_core::end_watching() {
  const auto why = close_reason::administrative;
  say_goodbye(why, disconnect_code(why), name(ec::not_authorized));
  leave(name(why), false);
}

void session_core::moved(std::optional<inbox_position> cursor) {
  if (cursor)
    put(out::move_cursor{{key_.identity, key_.device, *cursor}});
}

void session_core::publish_if_subscribed(topic_role role, bytes payload) {
  if (!subscribed_.has(role))
    return;
  // At most once: what is said on these topics is about this connection, and means nothing on the next one.
  mqtt::publish packet;
  packet.topic = topic_of(role);
  if (payload.size() + publish_overhead > facts_.packet_bytes_max)
    return; // never sent [3.1.2-24]; its PUBACK says enough to ask again
  packet.payload = std::move(payload);
  send(std::move(packet));
}

void session_core::refuse_request(std::uint64_t slot, ec why, reason_code code) {
  publish_if_subscribed(topic_role::session, refused_notice(now_.wall, name(why)));
  inbound_.complete(slot, code, name(why));
}

} // namespace signet
