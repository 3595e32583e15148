#include "gateway/broker/shared_reader.hpp"

#include "gateway/accounts/topic_rules.hpp"
#include "gateway/broker/inbox_publish.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway {
namespace {

/// A client that has died holds this many messages until its connection ends.
constexpr std::size_t shared_in_flight_max = 16;

bool takes_shared(const mqtt_session& session) {
  return session.connection != nullptr && session.connection->has_room(shared_in_flight_max);
}

} // namespace

void shared_reader::dispatch() {
  auto* const members = queued_.empty() ? nullptr : sessions_.subscribers().find(filter_);
  if (members == nullptr)
    return;
  const inbox_origin origin{queued_.front()->id, filter_, queued_.front()->may_become_readable()};
  auto* chosen = members->choose(
      [&](const mqtt_session& each) { return each.queue.find(origin) != nullptr && takes_shared(each); });
  if (chosen == nullptr)
    chosen = members->choose(takes_shared);
  if (chosen == nullptr)
    return;
  auto added = delivery_of(context_, *queued_.front(), filter_);
  queued_.pop_front();
  chosen->subscriptions.at(filter_).apply_to(added);
  chosen->queue.push(std::move(added));
  sessions_.note_activity(*chosen);
}

bool shared_reader::is_ready() const {
  const auto* const members = sessions_.subscribers().find(filter_);
  return members != nullptr &&
         std::ranges::any_of(members->by_token, [](const auto& each) { return takes_shared(*each.second); });
}

bool shared_reader::matches(const received& message) const {
  return !message.message.unreadable.empty() || mqtt::matches(unshared(filter_), topic_of(*context_.config, message));
}

bool shared_reader::skips_deleted() const { return !mqtt::matches(unshared(filter_), unreadable_topic); }

void shared_reader::take(std::vector<received_ptr> messages) {
  for (auto& each : messages)
    if (mqtt::matches(unshared(filter_), topic_of(*context_.config, *each)))
      queued_.push_back(std::move(each));
    else
      skip_unreadable(context_, inbox_, filter_, *each);
}

std::vector<message_id> shared_reader::queued_ids() const {
  std::vector<message_id> out;
  for (const auto& each : queued_)
    if (context_.now() <= each->expires)
      out.push_back(each->id);
  return out;
}

std::vector<message_id> shared_reader::give_back() { return ids_of(std::exchange(queued_, {})); }

} // namespace signet::gateway
