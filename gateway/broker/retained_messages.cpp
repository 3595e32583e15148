#include "gateway/broker/retained_messages.hpp"

#include "gateway/accounts/credentials.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway {

retained_messages::retained_messages(account_context& context) : context_{context} {
  scan_prefix(context.shared.disk.read(), table::retained, context.config->id.view(), [&](const storage::row& each) {
    const auto message = decode_local_message(each.value);
    size_bytes_ += message->size_bytes();
    by_topic_[message->packet.topic] = message;
  });
}

status retained_messages::check_capacity(const local_message& message) const {
  constexpr std::size_t bytes_max = 32 << 20;
  if (message.packet.payload.empty())
    return {};
  const auto earlier = by_topic_.find(message.packet.topic);
  if (size_bytes_ + message.size_bytes() > bytes_max + (earlier == by_topic_.end() ? 0 : earlier->second->size_bytes()))
    return fail(ec::quota,
                "an account may retain 32 MiB; delete a retained message by retaining an empty one on its topic");
  return context_.shared.disk.check_space();
}

void retained_messages::put(const local_message_ptr& message) {
  const auto& topic = message->packet.topic;
  if (const auto earlier = by_topic_.extract(topic))
    size_bytes_ -= earlier.mapped()->size_bytes();
  if (!message->packet.payload.empty()) {
    by_topic_[topic] = message;
    size_bytes_ += message->size_bytes();
  }
  // A key of LMDB has at most 511 bytes. No topic contains a zero byte.
  constexpr std::size_t topic_bytes_max = 256;
  auto key = context_.key(
      as_bytes(topic.size() <= topic_bytes_max ? topic : '\0' + keyed_hash(*context_.config, "topic", {topic}).hex()));
  if (message->packet.payload.empty())
    context_.erase(table::retained, std::move(key));
  else
    context_.put(table::retained, std::move(key), encode_local_message(*message));
}

std::vector<local_message_ptr> retained_messages::find(std::string_view filter) const {
  // "a/#" also matches "a".
  auto prefix = filter.substr(0, filter.find_first_of("+#"));
  prefix.remove_suffix(prefix.ends_with('/') ? 1 : 0);
  std::vector<local_message_ptr> out;
  for (auto each = by_topic_.lower_bound(prefix); each != by_topic_.end() && each->first.starts_with(prefix); ++each)
    if (mqtt::matches(filter, each->first))
      out.push_back(each->second);
  return out;
}

void retained_messages::erase_expired() {
  std::vector<std::string> expired;
  for (const auto now = context_.wall(); const auto& [topic, message] : by_topic_)
    if (message->has_expired(now))
      expired.push_back(topic);
  for (auto& each : expired) {
    local_message empty;
    empty.packet.topic = std::move(each);
    put(std::make_shared<const local_message>(std::move(empty)));
  }
}

} // namespace signet::gateway
