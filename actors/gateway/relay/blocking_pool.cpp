#include "actors/gateway/relay/blocking_pool.hpp"

#include "actors/gateway/relay/monitoring.hpp"

namespace signet::gateway {

void blocking_pool::run(std::function<void()> job) {
  {
    const std::lock_guard lock{mutex_};
    if (is_stopping_)
      return;
    jobs_.push_back(std::move(job));
    if (jobs_.size() > idle_ && threads_.size() < threads_max_) {
      const auto added = threads_.emplace(threads_.end());
      try {
        *added = std::thread{[this, added] { work(added); }};
      } catch (const std::system_error& problem) {
        threads_.erase(added);
        log_warning("thread_not_started", {},
                    log_field("reason", problem.what()) + log_field("next", "raise TasksMax or ulimit -u"));
      }
    }
  }
  has_job_.notify_one();
}

void blocking_pool::work(std::list<std::thread>::iterator self) {
  constexpr std::chrono::seconds idle_max{10};
  std::unique_lock lock{mutex_};
  for (;;) {
    ++idle_;
    has_job_.wait_for(lock, idle_max, [&] { return is_stopping_ || !jobs_.empty(); });
    --idle_;
    if (is_stopping_ || jobs_.empty())
      break;
    auto job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    std::exchange(job, nullptr)();
    lock.lock();
  }
  auto previous = std::exchange(ended_, std::move(*self));
  threads_.erase(self);
  has_ended_.notify_all();
  lock.unlock();
  if (previous.joinable())
    previous.join();
}

void blocking_pool::stop() {
  std::unique_lock lock{mutex_};
  is_stopping_ = true;
  const auto discarded = std::exchange(jobs_, {});
  has_job_.notify_all();
  has_ended_.wait(lock, [&] { return threads_.empty(); });
  auto last = std::move(ended_);
  lock.unlock();
  if (last.joinable())
    last.join();
}

} // namespace signet::gateway
