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

void account_context::commit() {
  if (changes_.empty())
    return;
  ++last_commit_;
  out.commit(std::exchange(changes_, {}));
}

void account_context::finish_commit() {
  ++finished_commits_;
  assert(finished_commits_ <= last_commit_);
}

} // namespace signet::gateway
