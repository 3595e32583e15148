#include "actors/gateway/broker/reply_waiter.hpp"

namespace signet::gateway {

void reply_waiter::expect(const send_outcome& sent) {
  link_ = sent.link.hex();
  index_ = sent.is_repeat ? log_index{} : sent.index;
  const auto early = std::exchange(early_, {});
  take({early.begin(), early.end()});
}

bool reply_waiter::matches(const received& message) const {
  if (message.author != from_)
    return false;
  const auto& answered = message.message.reply_to;
  return link_.empty() || answered == link_ || (answered.empty() && value(index_) != 0 && message.index > index_);
}

void reply_waiter::take(std::vector<received_ptr> messages) {
  constexpr std::size_t early_max = 1'024;
  if (link_.empty()) {
    early_.insert(early_.end(), messages.begin(), messages.end());
    early_.erase(early_.begin(), early_.end() - static_cast<std::ptrdiff_t>(std::min(early_.size(), early_max)));
    return;
  }
  auto found = std::ranges::find_if(
      messages, [&](const received_ptr& each) { return each->message.reply_to == link_ && matches(*each); });
  if (found == messages.end())
    found = std::ranges::find_if(messages, [&](const received_ptr& each) { return matches(*each); });
  if (found == messages.end() || !on_reply_)
    return;
  if ((*found)->message.reply_to.empty() && (!is_alone_ || outbox_.has_unawaited(from_)))
    has_left_answer_ = true;
  else
    std::exchange(on_reply_, nullptr)(*found);
}

} // namespace signet::gateway
