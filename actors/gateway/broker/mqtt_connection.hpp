#pragma once
// One MQTT connection that has logged in: the answers to its publishes, and the deliveries to its subscriptions.

#include "actors/gateway/broker/inbox_window.hpp"
#include "actors/gateway/broker/mqtt_output.hpp"
#include "actors/gateway/broker/session_table.hpp"
#include "messages/mqtt/aliases.hpp"

namespace signet::gateway {

inline constexpr std::uint16_t topic_aliases_max = 8;

/// The reason code of MQTT 5 for a refused publish.
mqtt::reason_code reason_code_for(ec code);

class mqtt_connection final : public inbox_consumer, public std::enable_shared_from_this<mqtt_connection> {
public:
  mqtt_connection(account_context& context, inbox_window& inbox, peer_ptr peer, const mqtt::connect& hello,
                  session_ptr session);

  /// It drops what MQTT 3.1.1 or this client does not take. A client that does not read is closed.
  void send(mqtt::packet packet);
  /// Tells a client of MQTT 5 why, and stops taking its packets. The broker then removes the connection.
  void fail(mqtt::reason_code code, const std::string& reason);
  bool is_accepted() const { return is_accepted_; }
  bool has_failed() const { return has_failed_; }
  /// A refusal that will end the connection has been decided, so no later publish may be sent.
  bool refuses_input() const { return has_failed_ || is_doomed_; }

  /// Answers leave in the order of these calls. Returns a ticket for answer().
  std::uint64_t expect_answer(const mqtt::publish& packet);
  void note_submission(std::uint64_t ticket, std::uint64_t submission);
  void answer(std::uint64_t ticket, const status& outcome);
  std::set<std::uint64_t> unanswered_submissions(std::uint64_t from_ticket = 0) const;

  /// Queues the message once if any subscription matches.
  void deliver(const local_message_ptr& message, bool is_own,
               const std::optional<message_id>& from_inbox = std::nullopt);
  void deliver_retained(const local_message_ptr& message, mqtt::qos quality_max);
  void take_puback(const mqtt::puback& packet);
  void flush();

  bool matches(const received& message) const override;
  void take(std::vector<received_ptr> messages) override;
  bool is_full() const override { return output_.is_full(); }
  bool has_queued() const override { return output_.has_inbox_messages(); }
  std::vector<message_id> give_back() override { return output_.discard_inbox_messages(); }

  const peer_ptr peer;
  const session_ptr session;
  const mqtt::protocol_version version;
  mqtt::topic_aliases aliases{topic_aliases_max};
  local_message_ptr will;
  std::uint32_t will_delay_s = 0;
  /// Called when it has failed, from within whatever noticed that.
  std::function<void()> on_failure;

private:
  struct expected_answer {
    mqtt::packet_id id;
    mqtt::qos quality;
    std::uint64_t submission = 0;
    std::optional<status> outcome{};
  };
  void send_answer(const expected_answer& what);
  void queue(delivery what);
  std::string topic_of(const received& message) const;
  bool is_subscribed_to(std::string_view topic) const;

  account_context& context_;
  inbox_window& inbox_;
  const bool wants_reasons_;
  mqtt_output output_;
  std::deque<expected_answer> answers_;
  std::uint64_t first_ticket_ = 0;
  bool is_accepted_ = false, has_failed_ = false, is_doomed_ = false, is_flush_scheduled_ = false;
};
using connection_ptr = std::shared_ptr<mqtt_connection>;

} // namespace signet::gateway
