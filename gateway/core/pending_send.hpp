#pragma once
// A POST request on its way through an account.

#include "gateway/core/reply_waiter.hpp"
#include "gateway/core/send_queue.hpp"
#include "gateway/runtime/handoff.hpp"

namespace signet::gateway {

class pending_send : public std::enable_shared_from_this<pending_send> {
public:
  handoff<bool> is_key_known;
  handoff<send_outcome> outcome;
  client_core::deadline decided_at{}; ///< when the outcome came
  handoff<received_ptr> reply;
  handoff<std::string> stall_cause; ///< from withdraw()

  // These run in the actor.
  void await_reply(inbox_window& inbox, const permalink& from) {
    waiter_ = std::make_shared<reply_waiter>(from, [weak = weak_from_this()](received_ptr message) {
      if (const auto self = weak.lock()) {
        self->reply.put(std::move(message));
        self->outcome.wake();
      }
    });
    inbox.add(waiter_);
  }
  void repeat(send_queue& outbox, inbox_window& inbox, const deduplication_key& key) {
    const auto known = outbox.repeat(key, on_outcome(inbox));
    submission_ = known.value_or(0);
    is_key_known.put(known.has_value());
  }
  void submit(send_queue& outbox, inbox_window& inbox, submission message,
              const std::optional<deduplication_key>& key) {
    submission_ = outbox.submit(std::move(message), key, on_outcome(inbox));
  }
  void withdraw(send_queue& outbox) {
    const auto cause = outbox.stall_cause();
    stall_cause.put(cause);
    outbox.withdraw(
        {submission_},
        {ec::unavailable, "the cluster cannot be used now, and the message was not sent; try again later" + cause});
  }
  void finish(inbox_window& inbox) {
    if (waiter_)
      inbox.remove(std::exchange(waiter_, nullptr).get());
  }

private:
  send_queue::callback on_outcome(inbox_window& inbox) {
    return [self = shared_from_this(), &inbox](const send_outcome& sent) {
      const bool awaits_reply = self->waiter_ && !sent.refusal && sent.reply.empty();
      self->decided_at = in({});
      awaits_reply && !sent.is_repeat ? self->outcome.put_without_waking(sent) : self->outcome.put(sent);
      if (awaits_reply)
        self->waiter_->expect(sent.link);
      if (awaits_reply && sent.is_repeat)
        inbox.add_from_start(self->waiter_);
    };
  }

  std::shared_ptr<reply_waiter> waiter_;
  std::uint64_t submission_ = 0;
};
using pending_send_ptr = std::shared_ptr<pending_send>;

} // namespace signet::gateway
