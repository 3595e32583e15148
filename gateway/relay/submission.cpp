#include "gateway/relay/submission.hpp"

#include "messages/mqtt/topics.hpp"

namespace signet::gateway {

submission submission_of(const permalink& bot, const actor_request& request) {
  return {bot, {std::string{actor_request_type}, std::string{actor_request_content_type}, encode(request), {}, 0, {}}};
}

status complete_message(client_core::unsigned_message& message) {
  if (message.body.size() > payload_bytes_max)
    return fail(ec::too_large, "the payload has " + std::to_string(message.body.size()) + " bytes, and the limit is " +
                                   std::to_string(payload_bytes_max) + "; send larger contents over HTTP");
  if (message.type.empty())
    message.type = mqtt::is_utf8(message.body) ? "text" : "data";
  else if (message.type == "text" && !mqtt::is_utf8(message.body))
    return fail(ec::configuration, "a message of type text must be UTF-8; choose another type, or none");
  if (message.type.starts_with("signet."))
    return fail(ec::configuration, "types that start with \"signet.\" are reserved; choose another one");
  if (message.type.size() > type_bytes_max || !mqtt::is_text(message.type))
    return fail(ec::configuration,
                "the message type, which may come from the topic, must be text of at most 128 bytes");
  if (message.content_type.size() > type_bytes_max || !mqtt::is_text(message.content_type))
    return fail(ec::configuration, "the content type must be text of at most 128 bytes");
  return {};
}

} // namespace signet::gateway
