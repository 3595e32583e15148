#pragma once
// One MQTT connection that has logged in. It writes the deliveries of its session, and reads the inbox for it.

#include "gateway/broker/held_output.hpp"
#include "gateway/broker/publish_answers.hpp"
#include "gateway/broker/session_table.hpp"
#include "gateway/core/inbox_window.hpp"
#include "messages/mqtt/aliases.hpp"

namespace signet::gateway {

inline constexpr std::uint16_t topic_aliases_max = 8;

class mqtt_connection final : public inbox_consumer, public std::enable_shared_from_this<mqtt_connection> {
public:
  mqtt_connection(account_context& context, inbox_window& inbox, session_table& sessions, peer_ptr peer,
                  const mqtt::connect& hello, session_ptr session);

  void send(mqtt::packet packet);
  /// Logs why, tells a client of MQTT 5, and stops taking its packets. The broker then removes the connection.
  void end(mqtt::reason_code code, const std::string& reason);
  bool has_ended() const { return has_ended_; }
  /// For the ticket of a publish.
  void answer(std::uint64_t ticket, const status& outcome);

  /// Writes the deliveries that the limits allow. False: the output is congested; call it again soon.
  [[nodiscard]] bool write_deliveries();
  /// Whether further publishes should wait for the disk or the socket.
  bool is_congested() const;
  /// For PUBACK, PUBREC and PUBCOMP.
  void take_answer(mqtt::packet_type type, mqtt::packet_id id, mqtt::reason_code code);
  /// Whether a further delivery would be written at once, and fewer than so many are incomplete.
  bool has_room(std::size_t incomplete_max) const;

  /// After the session's subscriptions or the account's mappings have changed.
  void follow_inbox();
  const std::string& reader() const override { return reader_; }
  bool matches(const received& message) const override;
  bool skips_deleted() const override;
  void take(std::vector<received_ptr> messages) override;
  bool is_full() const override {
    return session->queue.size_bytes() > (256 << 10) && session->queue.next() != nullptr;
  }
  bool is_ready() const override { return has_quota() && !is_congested(); }
  bool has_queued() const override { return session->queue.has_inbox_messages(); }
  std::vector<message_id> queued_ids() const override { return session->queue.unexpired_inbox_ids(); }
  std::vector<message_id> give_back() override;
  void on_end(const status& how) override;

  const peer_ptr peer;
  const session_ptr session;
  const mqtt::protocol_version version;
  const bool is_bridge;
  held_output output;
  publish_answers answers;
  mqtt::topic_aliases aliases{topic_aliases_max};
  bool sets_refusals_aside = false; ///< see refusals.hpp

private:
  bool has_quota() const;
  const std::string& reader_of(const inbox_origin& origin) const {
    return origin.shared_filter.empty() ? reader_ : origin.shared_filter;
  }
  void write_next();
  bool is_delivered(const received& message) const;

  account_context& context_;
  inbox_window& inbox_;
  session_table& sessions_;
  const std::string reader_ = session->reader();
  const bool wants_reasons_;
  const std::size_t written_max_, packet_bytes_max_;
  const std::uint64_t inbox_generation_ = inbox_.generation();
  std::vector<std::pair<std::string, subscription_options>> inbox_filters_;
  bool has_ended_ = false, seeks_end_ = false;
};
using connection_ptr = std::shared_ptr<mqtt_connection>;

} // namespace signet::gateway
