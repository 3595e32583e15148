#pragma once
// Carries values from any thread to one fiber or thread that waits for them.

#include "gateway/runtime/fiber_thread.hpp"

#include <condition_variable>
#include <list>
#include <optional>

namespace signet::gateway {

template <class T>
class handoff {
public:
  void put(T item) {
    const std::lock_guard lock{mutex_};
    items_.push_back(std::move(item));
    notify();
  }
  /// The taker finds it after wake(), or within a second.
  void put_without_waking(T item) {
    const std::lock_guard lock{mutex_};
    items_.push_back(std::move(item));
  }
  void wake() {
    const std::lock_guard lock{mutex_};
    notify();
  }

  /// Returns nullopt at the deadline, or when `goes_on` returns false. It is polled at least once a second.
  std::optional<T> take(deadline until, const std::function<bool()>& goes_on) {
    using namespace std::chrono_literals;
    std::unique_lock lock{mutex_};
    for (auto pause = 250ms; items_.empty(); pause = std::min(pause + 50ms, 1'000ms)) {
      if (in({}) >= until)
        return std::nullopt;
      wait(lock, std::min(until, in(pause)));
      if (items_.empty() && !goes_on())
        return std::nullopt;
    }
    auto out = std::move(items_.front());
    items_.pop_front();
    return out;
  }
  T take() {
    return take(deadline::max(), [] { return true; }).value();
  }
  /// It does not wait.
  std::optional<T> poll() { return take({}, nullptr); }

  /// Removes the items for which `selects` returns true.
  void erase_if(const std::function<bool(const T&)>& selects) {
    const std::lock_guard lock{mutex_};
    items_.remove_if(selects);
  }

private:
  void notify() { waiting_in_ != nullptr ? waiting_in_->wake(wait_number_) : has_item_.notify_one(); }
  void wait(std::unique_lock<std::mutex>& lock, deadline until) {
    auto* const thread = fiber_thread::of_caller();
    if (thread == nullptr)
      return void(has_item_.wait_until(lock, until));
    waiting_in_ = thread;
    wait_number_ = thread->next_wait_number();
    lock.unlock();
    thread->suspend(until);
    lock.lock();
    waiting_in_ = nullptr;
  }

  std::mutex mutex_;
  std::condition_variable has_item_;
  std::list<T> items_;
  fiber_thread* waiting_in_ = nullptr;
  std::uint64_t wait_number_ = 0;
};
template <class T>
using handoff_ptr = std::shared_ptr<handoff<T>>;

} // namespace signet::gateway
