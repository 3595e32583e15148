#pragma once
// What becomes of a publish or a will: it is sent to its recipient or ignored, then retained and handed to the
// account's own subscribers. Only after that does it succeed.

#include "actors/gateway/broker/mqtt_connection.hpp"
#include "actors/gateway/broker/retained_messages.hpp"
#include "actors/gateway/broker/send_queue.hpp"
#include "actors/gateway/broker/subscriber_index.hpp"

namespace signet::gateway {

local_message_ptr make_local_message(mqtt::publish packet);

class publisher {
public:
  using callback = std::function<void(const status&)>;

  publisher(account_context& context, send_queue& outbox, retained_messages& retained,
            const subscriber_index& subscribers)
      : context_{context}, outbox_{outbox}, retained_{retained}, subscribers_{subscribers} {}

  /// The message for the cluster; nothing if the topic is ignored.
  result<std::optional<submission>> translate(const local_message& message) const;
  /// `then` is called once, possibly at once. Returns the id of the submission, or 0. `key` is for a will.
  std::uint64_t publish(const local_message_ptr& message, const session_ptr& from, callback then,
                        std::optional<deduplication_key> key = std::nullopt);
  /// For PUBREL. The packet identifier may be used again when `then` is called.
  void release(mqtt_session& session, mqtt::packet_id id, task then);
  void report_refusal(const local_message& message, const error& why) const;

private:
  void finish(const local_message_ptr& message, const mqtt_session& from, bool is_repeat, callback then);

  account_context& context_;
  send_queue& outbox_;
  retained_messages& retained_;
  const subscriber_index& subscribers_;
};

} // namespace signet::gateway
