#include "gateway/broker/inbox_publish.hpp"

#include "gateway/accounts/topic_rules.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway {
namespace {

local_message_ptr publish_for(const account_context& context, const received& what) {
  const auto& message = what.message;
  const bool is_described = message.file || !message.unreadable.empty();
  const auto& content_type = is_described ? "application/json" : message.content_type;
  local_message out{{}, message.unreadable.empty() ? what.local_expiry(context.now(), context.wall()) : wall_ms{}};
  auto& packet = out.packet;
  packet.topic = topic_of(*context.config, what);
  packet.quality = mqtt::qos::exactly_once;
  packet.payload =
      is_described ? to_bytes(as_bytes(message_json(*context.config, what))) : to_bytes(as_bytes(message.body));
  if (!content_type.empty() && mqtt::is_text(content_type))
    packet.props.add(mqtt::property_id::content_type, content_type);
  packet.props.add_user("signet-id", id_text(what.id));
  if (!message.reply_to.empty())
    packet.props.add_user("signet-reply-to", message.reply_to);
  if (message.from_removed_device)
    packet.props.add_user("signet-from-removed-device", "true");
  return std::make_shared<const local_message>(std::move(out));
}

} // namespace

delivery delivery_of(const account_context& context, const received& message, const std::string& shared_filter) {
  delivery out{publish_for(context, message)};
  out.from_inbox = {message.id, shared_filter, message.may_become_readable()};
  return out;
}

void skip_unreadable(account_context& context, inbox_window& inbox, const std::string& reader,
                     const received& message) {
  const auto& reason = message.message.unreadable;
  ++context.shared.counts.messages_unreadable;
  log_warning("message_unreadable", context.subject(), " message=" + id_text(message.id) + log_field("reason", reason));
  // Firmware would never acknowledge it. A message that cannot be decrypted stays, since its key may be restored.
  if (reason == "gone" || reason == client_core::sent_after_removal)
    inbox.acknowledge(reader, message.id);
}

} // namespace signet::gateway
