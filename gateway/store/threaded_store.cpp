#include "gateway/store/threaded_store.hpp"

#include "gateway/runtime/handoff.hpp"
#include "gateway/runtime/monitoring.hpp"

#include <spdlog/spdlog.h>
#include <unistd.h>

namespace signet::gateway {

/// A local commit collects the changes that arrive during the previous one. A save does not block the thread, so
/// without a limit, each change would cost the nodes an entry, and would replace rows that the next one replaces again.
bool threaded_store::change_queue::is_ready() const {
  constexpr std::size_t unconfirmed_max = 2;
  return is_stopping || delays_batches || (is_urgent && unconfirmed_commits < unconfirmed_max);
}

threaded_store::~threaded_store() {
  const std::lock_guard lock{queue_->mutex};
  queue_->is_stopping = true;
  queue_->changed.notify_one();
}

void threaded_store::submit(pending_change what) {
  {
    const std::lock_guard lock{queue_->mutex};
    const bool was_ready = queue_->is_ready();
    queue_->is_urgent |= what.is_urgent;
    queue_->delays_batches |= what.calls_at == stage::ordered;
    queue_->changes.push_back(std::move(what));
    if (queue_->is_ready() == was_ready && queue_->changes.size() > 1)
      return;
  }
  queue_->changed.notify_one();
}

void threaded_store::wait_until(stage reached) {
  if (const std::lock_guard lock{queue_->mutex};
      queue_->changes.empty() && !queue_->is_committing && (reached == stage::ordered || !has_unconfirmed()))
    return;
  const auto done = std::make_shared<handoff<bool>>();
  submit({nullptr, [done] { done->put(true); }, reached, true});
  done->take();
}

void threaded_store::commit_changes() try {
  constexpr std::chrono::milliseconds delay_max{50};
  const auto confirm = [queue = queue_] {
    const std::lock_guard lock{queue->mutex};
    --queue->unconfirmed_commits;
    if (queue->is_ready())
      queue->changed.notify_one();
  };
  auto& queue = *queue_;
  for (std::unique_lock lock{queue.mutex};;) {
    queue.changed.wait(lock, [&] { return queue.is_stopping || !queue.changes.empty(); });
    queue.changed.wait_for(lock, delay_max, [&] { return queue.is_ready(); });
    if (queue.changes.empty())
      return;
    auto changes = std::exchange(queue.changes, {});
    changes.push_back({nullptr, confirm, stage::durable, false});
    ++queue.unconfirmed_commits;
    queue.is_urgent = queue.delays_batches = false;
    queue.is_committing = true;
    lock.unlock();
    commit(std::move(changes));
    lock.lock();
    queue.is_committing = false;
  }
} catch (const std::exception& problem) {
  spdlog::critical(
      "storage_failed{} exit=71 next=\"check the disk, then start the gateway again; acknowledged messages "
      "are in the cluster\"",
      log_field("reason", problem.what()));
  ::_exit(71);
}

} // namespace signet::gateway
