#include "gateway/broker/retained_messages.hpp"

#include "gateway/accounts/credentials.hpp"
#include "gateway/accounts/topic_rules.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway {

retained_messages::retained_messages(account_context& context) : context_{context} {
  scan_prefix(context.shared.disk.read(), table::retained, context.config->id.view(), [&](const storage::row& each) {
    const auto message = decode_local_message(each.value);
    size_bytes_ += message->size_bytes();
    private_.put(message);
  });
}

status retained_messages::check_capacity(const local_message& message) const {
  if (message.packet.payload.empty())
    return {};
  const auto earlier = private_.get(message.packet.topic);
  const auto fits = shares_topic(*context_.config, message.packet.topic)
                        ? context_.shared.topics.check_retained(context_.config->id, message)
                        : check_retained_size(size_bytes_ - (earlier ? earlier->size_bytes() : 0), message);
  return fits.and_then([&] { return context_.shared.disk.check_space(); });
}

/// The topic_exchange retains a shared one.
void retained_messages::put(const local_message_ptr& message) {
  const auto& topic = message->packet.topic;
  if (!shares_topic(*context_.config, topic))
    put_private(message);
  else if (private_.get(topic))
    erase_private(topic);
}

void retained_messages::erase_private(const std::string& topic) {
  local_message empty;
  empty.packet.topic = topic;
  put_private(std::make_shared<const local_message>(std::move(empty)));
}

void retained_messages::put_private(const local_message_ptr& message) {
  const auto& topic = message->packet.topic;
  if (const auto earlier = private_.put(message))
    size_bytes_ -= earlier->size_bytes();
  if (!message->packet.payload.empty())
    size_bytes_ += message->size_bytes();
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
  auto out = private_.find(filter);
  if (!context_.config->publish.empty() || may_match_shared(*context_.config, filter))
    out.append_range(find_shared(filter));
  return out;
}

std::vector<local_message_ptr> retained_messages::find_shared(std::string_view filter) const {
  const auto& account = *context_.config;
  auto out = context_.shared.topics.find_retained(filter);
  std::erase_if(out, [&](const local_message_ptr& each) {
    return each->source->id != account.id && !may_read_topic(account, each->packet.topic);
  });
  // The exchange gets these with the next commit.
  for (const auto& [message, credit] : context_.to_share()) {
    const auto& packet = message->packet;
    if (!packet.retain || !mqtt::matches(filter, packet.topic))
      continue;
    std::erase_if(out, [&](const local_message_ptr& each) { return each->packet.topic == packet.topic; });
    if (!packet.payload.empty())
      out.push_back(message);
  }
  return out;
}

void retained_messages::erase_expired() {
  for (const auto now = context_.wall(); const auto& each : private_.list())
    if (each->has_expired(now))
      erase_private(each->packet.topic);
}

} // namespace signet::gateway
