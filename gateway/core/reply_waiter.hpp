#pragma once
// Waits for the reply to a message, for `?wait=`. Only a message of the recipient whose reply_to names it is a reply.

#include "gateway/core/inbox_window.hpp"

namespace signet::gateway {

class reply_waiter final : public inbox_consumer {
public:
  /// Create it before the message is sent. `on_reply` is called at most once.
  reply_waiter(const permalink& from, std::function<void(received_ptr)> on_reply)
      : from_{from}, on_reply_{std::move(on_reply)} {}

  /// Call it once the message is accepted.
  void expect(const link& sent);

  bool matches(const received& message) const override;
  void take(std::vector<received_ptr> messages) override;
  bool is_full() const override { return false; }
  const std::string& reader() const override { return every_reader; }

private:
  const permalink from_;
  std::function<void(received_ptr)> on_reply_;
  std::string link_;               // empty until the message is accepted
  std::deque<received_ptr> early_; // the reply may arrive before the receipt does
};

} // namespace signet::gateway
