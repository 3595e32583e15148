#pragma once
// Publishes what bots send to this account with c.publish. A message is acknowledged in the commit that queues and
// shares it, so it is published exactly once. Its body is a line of JSON with `topic` and `retain`, followed by the
// payload.

#include "gateway/broker/publisher.hpp"
#include "gateway/core/inbox_window.hpp"

namespace signet::gateway {

class bot_publishes final : public inbox_consumer, public std::enable_shared_from_this<bot_publishes> {
public:
  bot_publishes(account_context& context, inbox_window& inbox, publisher& to, refusals& refused)
      : context_{context}, inbox_{inbox}, publisher_{to}, refused_{refused} {}

  /// Starts or stops it, as the account's settings say.
  void configure();
  /// Call it before the inbox is saved.
  void advance();
  bool has_work() const;

  const std::string& reader() const override { return bot_publish_reader; }
  bool matches(const received&) const override { return true; }
  void take(std::vector<received_ptr> messages) override { queued_.append_range(messages); }
  bool is_full() const override { return !queued_.empty(); }
  bool is_ready() const override { return !is_publishing_; }
  bool has_queued() const override { return is_full(); }
  std::vector<message_id> give_back() override { return ids_of(std::exchange(queued_, {})); }

private:
  void leave_inbox();
  void publish(const received& what);
  void finish(const message_id& id);

  account_context& context_;
  inbox_window& inbox_;
  publisher& publisher_;
  refusals& refused_;
  std::vector<permalink> publishers_;
  std::deque<received_ptr> queued_;
  bool is_publishing_ = false;
  std::optional<deadline> joins_at_; // while it is not a consumer, and will be again
};

} // namespace signet::gateway
