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

void threaded_store::submit(change what, std::function<void()> on_durable) {
  {
    const std::lock_guard lock{mutex_};
    changes_.push_back(std::move(what));
    if (on_durable)
      waiters_.push_back(std::move(on_durable));
    else if (changes_.size() > 1)
      return;
  }
  has_changes_.notify_one();
}

void threaded_store::flush() {
  if (const std::lock_guard lock{mutex_}; changes_.empty() && !is_committing_)
    return;
  const auto durable = std::make_shared<handoff<bool>>();
  submit([](storage::write_txn&) {}, [durable] { durable->put(true); });
  durable->take();
}

void threaded_store::commit_changes() try {
  constexpr std::chrono::milliseconds delay_max{50};
  for (std::unique_lock lock{mutex_};;) {
    has_changes_.wait(lock, [&] { return is_stopping_ || !changes_.empty(); });
    has_changes_.wait_for(lock, delay_max, [&] { return is_stopping_ || !waiters_.empty(); });
    if (changes_.empty())
      return;
    const auto changes = std::exchange(changes_, {});
    const auto waiters = std::exchange(waiters_, {});
    is_committing_ = true;
    lock.unlock();
    commit(changes);
    for (const auto& each : waiters)
      each();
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
