#pragma once
// Posts the inbox to the account's webhook, one message at a time. A 2xx answer acknowledges a message. After a failure
// the webhook leaves the inbox for a while, so that it holds no messages in memory and delays no other consumer.

#include "gateway/core/inbox_window.hpp"
#include "gateway/relay/webhook_client.hpp"

namespace signet::gateway {

class webhook_delivery final : public inbox_consumer, public std::enable_shared_from_this<webhook_delivery> {
public:
  webhook_delivery(account_context& context, inbox_window& inbox) : context_{context}, inbox_{inbox} {}

  /// Starts, restarts or stops it, as the account's settings say.
  void configure();
  void advance();
  void finish(const std::optional<webhook_failure>& failure);

  const std::string& reader() const override { return webhook_reader; }
  bool matches(const received&) const override { return true; }
  void take(std::vector<received_ptr> messages) override;
  bool is_full() const override { return !queued_.empty(); }
  bool is_ready() const override { return !posted_; }
  bool has_queued() const override { return is_full(); }
  std::vector<message_id> give_back() override;

private:
  void leave_inbox();

  account_context& context_;
  inbox_window& inbox_;
  std::deque<received_ptr> queued_;
  received_ptr posted_;
  std::optional<deadline> joins_at_; // while it is not a consumer, and will be again
  std::uint64_t failures_ = 0;
};

} // namespace signet::gateway
