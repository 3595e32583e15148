#include "gateway/broker/topic_reader.hpp"

#include "messages/util/hooks.hpp"

namespace signet::gateway {

topic_reader::topic_reader(account_context& context, publisher& to, session_table& sessions)
    : context_{context}, publisher_{to}, sessions_{sessions}, rules_{context.config->subscribe} {
  const auto txn = context.shared.disk.read();
  if (const auto row = find_row(txn, table::topics, context.key({})))
    saved_position_ = row_reader{*row}.number();
  context.shared.topics.attach(context.config->id, saved_position_, context.out.make_topic_waker());
  take_waiting();
  if (subscribe_sessions())
    save_position();
}

void topic_reader::take_waiting() {
  const auto taken = context_.shared.topics.take(context_.config->id);
  position_ = taken.position;
  bool has_stored = false;
  for (const auto& [message, credit] : taken.messages) {
    has_stored = has_stored || message->position != 0;
    if (may_read_topic(*context_.config, message->packet.topic))
      publisher_.deliver(message);
  }
  if (has_stored && saved_position_ && !SIGNET_BUG("TOPIC_POSITION_NOT_SAVED"))
    save_position();
}

void topic_reader::save_position() {
  if (std::exchange(saved_position_, position_) != position_)
    context_.put(table::topics, context_.key({}), to_bytes(big_endian(position_)));
}

void topic_reader::prepare_subscription(const mqtt_session& session, const std::string& filter) {
  if (!may_match_shared(*context_.config, unshared(filter)))
    return;
  take_waiting();
  if (session.is_persistent())
    save_position();
}

/// Returns whether a persistent session can get the messages of other accounts.
bool topic_reader::subscribe_sessions() {
  bool is_durable = false;
  for (const auto& session : sessions_.list())
    for (const auto& filter : session->subscriptions | std::views::keys)
      if (may_match_shared(*context_.config, unshared(filter))) {
        context_.shared.topics.subscribe(context_.config->id, filter, session->is_persistent());
        is_durable = is_durable || session->is_persistent();
      }
  return is_durable;
}

/// A subscription that no rule covers any longer stays in the exchange, unless all rules have ended. Removing and
/// adding all of them would lose the messages in between.
void topic_reader::follow_settings() {
  if (std::exchange(rules_, context_.config->subscribe) == context_.config->subscribe)
    return;
  if (rules_.empty())
    context_.shared.topics.unsubscribe_all(context_.config->id);
  take_waiting();
  if (subscribe_sessions())
    save_position();
  for (const auto& each : sessions_.list()) {
    each->queue.erase_expired();
    sessions_.note_activity(*each);
  }
}

} // namespace signet::gateway
