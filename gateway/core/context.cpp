#include "gateway/core/context.hpp"

#include <cassert>

namespace signet::gateway {

bool account_context::is_due(deadline time) {
  if (now() >= time)
    return true;
  wanted_timer_ = std::min(wanted_timer_, time);
  return false;
}

void account_context::set_timer() {
  const auto wanted = std::exchange(wanted_timer_, deadline::max());
  if (wanted < (timers_.empty() ? deadline::max() : *timers_.begin()))
    out.wake_at(*timers_.insert(wanted).first);
}

void account_context::add_changes(std::vector<row_change> changes, bool are_awaited) {
  is_awaited_ = is_awaited_ || (are_awaited && !changes.empty());
  std::ranges::move(changes, std::back_inserter(changes_));
}

std::uint64_t account_context::commit_everything() {
  is_awaited_ = true;
  return last_commit_ + 1;
}

void account_context::commit() {
  if (to_share_.empty())
    return void(commit_changes(nullptr));
  shared.topics.publish(config->id, std::exchange(to_share_, {}), [this](std::vector<row_change> rows, auto then) {
    add_changes(std::move(rows), true);
    return commit_changes(std::move(then));
  });
}

bool account_context::commit_changes(std::function<void()> then) {
  if (!has_changes())
    return false;
  const bool is_awaited = std::exchange(is_awaited_, false);
  last_commit_ += is_awaited ? 1 : 0;
  out.commit(std::exchange(changes_, {}), is_awaited, std::move(then));
  return is_awaited;
}

void account_context::finish_commit() {
  ++finished_commits_;
  assert(finished_commits_ <= last_commit_);
}

} // namespace signet::gateway
