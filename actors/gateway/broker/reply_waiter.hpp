#pragma once
// Waits for the reply to a message, for `?wait=`.
//
// A reply names the message that it answers. An actor that was told about the message answers without naming it. Such
// an answer counts only if no other request of the account was waiting for the same recipient at the same time,
// and no message of the last minute went to that recipient without a request that waited for its answer.

#include "actors/gateway/broker/inbox_window.hpp"
#include "actors/gateway/broker/send_queue.hpp"

namespace signet::gateway {

class reply_waiter final : public inbox_consumer {
public:
  /// Create it before the message is sent. `on_reply` is called at most once.
  reply_waiter(const send_queue& outbox, const permalink& from, std::function<void(received_ptr)> on_reply)
      : outbox_{outbox}, from_{from}, on_reply_{std::move(on_reply)} {}

  void expect(const send_outcome& sent);
  void note_other_request() { is_alone_ = false; }
  const permalink& from() const { return from_; }
  /// Whether its message was accepted, and the reply is still to come.
  bool is_unanswered() const { return !link_.empty() && on_reply_ && !has_left_answer_; }
  /// Whether an answer has come that may be meant for another request.
  bool has_left_answer() const { return has_left_answer_; }

  bool matches(const received& message) const override;
  void take(std::vector<received_ptr> messages) override;
  bool is_full() const override { return false; }

private:
  const send_queue& outbox_;
  const permalink from_;
  std::function<void(received_ptr)> on_reply_;
  std::string link_; // empty until the message is accepted
  log_index index_{};
  bool is_alone_ = true;
  bool has_left_answer_ = false;
  std::deque<received_ptr> early_; // the reply may arrive before the receipt does
};

} // namespace signet::gateway
