#include "gateway/core/reply_waiter.hpp"

namespace signet::gateway {

void reply_waiter::expect(const link& sent) {
  link_ = sent.hex();
  const auto early = std::exchange(early_, {});
  take({early.begin(), early.end()});
}

bool reply_waiter::matches(const received& message) const {
  const auto& answered = message.message.reply_to;
  return message.author == from_ && !answered.empty() && (link_.empty() || answered == link_);
}

void reply_waiter::take(std::vector<received_ptr> messages) {
  constexpr std::size_t early_max = 1'024;
  if (link_.empty()) {
    early_.insert(early_.end(), messages.begin(), messages.end());
    early_.erase(early_.begin(), early_.end() - static_cast<std::ptrdiff_t>(std::min(early_.size(), early_max)));
    return;
  }
  const auto found = std::ranges::find_if(messages, [&](const received_ptr& each) { return matches(*each); });
  if (found != messages.end() && on_reply_)
    std::exchange(on_reply_, nullptr)(*found);
}

} // namespace signet::gateway
