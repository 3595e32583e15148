#pragma once
// What becomes of a publish or a will: it is sent to its recipient or ignored, then retained and queued for the
// account's own subscribers, and shared with the other accounts. Only after that does it succeed.

#include "gateway/broker/refusals.hpp"
#include "gateway/broker/retained_messages.hpp"
#include "gateway/broker/session_table.hpp"
#include "gateway/core/device_state.hpp"
#include "gateway/core/send_queue.hpp"

namespace signet::gateway {

local_message_ptr make_local_message(mqtt::publish packet, wall_ms now);

class publisher {
public:
  using callback = std::function<void(const status&)>;

  publisher(account_context& context, send_queue& outbox, retained_messages& retained, session_table& sessions,
            device_state& device)
      : context_{context}, outbox_{outbox}, retained_{retained}, sessions_{sessions}, device_{device} {}

  /// The message for the cluster; nothing if the topic is ignored.
  result<std::optional<submission>> translate(const local_message& message) const;
  /// `then` is called once, possibly at once. Returns the id of the submission, or 0. A will has a `key`, and may have
  /// no session. The subscribers of other accounts hold `credit` until they have queued the message.
  std::uint64_t publish(const local_message_ptr& message, const session_ptr& from, callback then,
                        std::optional<deduplication_key> key = std::nullopt, std::shared_ptr<void> credit = nullptr);
  /// For a publish that was set aside. A refusal is not reported again.
  void publish_again(const local_message_ptr& message, const deduplication_key& key, callback then);
  /// Gives what an erased session has not acknowledged to the other members of its shared subscriptions.
  void reassign_shared(mqtt_session& ended);
  /// Gives what the absent members of a shared subscription hold to those that are connected, as far as they have room.
  void gather_shared(const std::string& filter);
  /// Queues the publish of another account for the subscribers of this one.
  void deliver(const local_message_ptr& message) { distribute({message, nullptr}); }
  void report_refusal(const local_message& message, const error& why) const;
  refused_publish describe_refusal(const local_message_ptr& message, const std::string& client_id,
                                   const error& why) const;

private:
  struct accepted_publish {
    local_message_ptr message;
    session_ptr from;
    permalink recipient{};
    std::optional<digest> fingerprint{}; ///< with QoS 2
    std::shared_ptr<void> credit{};
  };
  status check_space(const local_message& message) const;
  static bool has_finished(const accepted_publish& what);
  void finish(const accepted_publish& what);
  /// Returns whether there were any subscribers.
  bool distribute(const accepted_publish& what);
  void reassign(const delivery& what, subscriber_index::subscribers& among);
  void enqueue(mqtt_session& to, delivery what);

  account_context& context_;
  send_queue& outbox_;
  retained_messages& retained_;
  session_table& sessions_;
  device_state& device_;
};

} // namespace signet::gateway
