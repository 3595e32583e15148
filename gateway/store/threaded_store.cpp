#include "gateway/store/threaded_store.hpp"

#include "gateway/runtime/handoff.hpp"
#include "gateway/runtime/monitoring.hpp"

#include <spdlog/spdlog.h>
#include <unistd.h>

namespace signet::gateway {

threaded_store::~threaded_store() {
  const std::lock_guard lock{mutex_};
  is_stopping_ = true;
  has_changes_.notify_one();
}

void threaded_store::submit(pending_change what) {
  {
    const std::lock_guard lock{mutex_};
    const bool becomes_urgent = what.is_urgent && !std::exchange(is_urgent_, true);
    changes_.push_back(std::move(what));
    if (!becomes_urgent && changes_.size() > 1)
      return;
  }
  has_changes_.notify_one();
}

void threaded_store::wait_until(stage reached) {
  if (const std::lock_guard lock{mutex_};
      changes_.empty() && !is_committing_ && (reached == stage::ordered || !has_unconfirmed()))
    return;
  const auto done = std::make_shared<handoff<bool>>();
  submit({nullptr, [done] { done->put(true); }, reached, true});
  done->take();
}

void threaded_store::commit_changes() try {
  constexpr std::chrono::milliseconds delay_max{50};
  for (std::unique_lock lock{mutex_};;) {
    has_changes_.wait(lock, [&] { return is_stopping_ || !changes_.empty(); });
    has_changes_.wait_for(lock, delay_max, [&] { return is_stopping_ || is_urgent_; });
    if (changes_.empty())
      return;
    auto changes = std::exchange(changes_, {});
    is_urgent_ = false;
    is_committing_ = true;
    lock.unlock();
    commit(std::move(changes));
    lock.lock();
    is_committing_ = false;
  }
} catch (const std::exception& problem) {
  spdlog::critical(
      "storage_failed{} exit=71 next=\"check the disk, then start the gateway again; acknowledged messages "
      "are in the cluster\"",
      log_field("reason", problem.what()));
  ::_exit(71);
}

} // namespace signet::gateway
