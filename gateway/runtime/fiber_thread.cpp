#include "gateway/runtime/fiber_thread.hpp"

#include "actors/supervision/scheduler.hpp"
#include "gateway/runtime/monitoring.hpp"

#include <sys/epoll.h>
#include <sys/eventfd.h>

namespace signet::gateway {

fiber_thread::fiber_thread(std::size_t jobs_max)
    : jobs_max_{jobs_max}, epoll_{::epoll_create1(EPOLL_CLOEXEC)}, signal_{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)} {
  epoll_event event{EPOLLIN | EPOLLET, {.u64 = 0}};
  if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, signal_.get(), &event) != 0)
    throw std::system_error{errno, std::generic_category(), "cannot start a thread of the gateway"};
  thread_ = std::jthread{[this] { work(); }};
}

fiber_thread::~fiber_thread() { interrupt(); }

fiber_thread* fiber_thread::of_caller() { return dynamic_cast<fiber_thread*>(&current()); }

void fiber_thread::run(std::function<void()> job) {
  ++load_;
  {
    const std::lock_guard lock{mutex_};
    jobs_.push_back(std::move(job));
  }
  ::eventfd_write(signal_.get(), 1);
}

void fiber_thread::interrupt() {
  is_interrupted_ = true;
  ::eventfd_write(signal_.get(), 1);
}

void fiber_thread::wake(std::uint64_t wait_number) {
  std::unique_lock lock{mutex_};
  woken_.push_back(wait_number);
  const bool is_first = woken_.size() == 1;
  lock.unlock();
  if (is_first)
    ::eventfd_write(signal_.get(), 1);
}

bool fiber_thread::suspend(deadline until) {
  const auto timeout = timeouts_.emplace(until, ++last_wait_number_);
  suspended_.emplace(last_wait_number_, std::move(running_)).first->second->suspend();
  timeouts_.erase(timeout);
  return is_woken_;
}

bool fiber_thread::wait(int socket, short events, deadline until) {
  if (is_interrupted_ || until <= now())
    return false;
  if (socket < 0)
    return suspend(until);
  epoll_event event{static_cast<std::uint32_t>(events), {.u64 = next_wait_number()}};
  if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, socket, &event) != 0)
    return runtime::wait(socket, events, until);
  const bool is_ready = suspend(until);
  ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, socket, nullptr);
  return is_ready;
}

void fiber_thread::resume(std::unique_ptr<fiber> next) {
  constexpr std::size_t idle_max = 16;
  running_ = std::move(next);
  running_->resume();
  if (auto ended = std::move(running_)) {
    --load_;
    if (idle_.size() < idle_max)
      idle_.push_back(std::move(ended));
  }
}

void fiber_thread::end_wait(std::uint64_t number, bool is_woken) {
  is_woken_ = is_woken;
  if (auto found = suspended_.extract(number))
    resume(std::move(found.mapped()));
}

/// Jobs that arrive meanwhile wait for the next call, so that they cannot starve the suspended ones.
void fiber_thread::start_jobs() try {
  std::unique_lock lock{mutex_};
  for (auto count = jobs_.size(); count > 0 && suspended_.size() < jobs_max_ && !is_interrupted_; --count) {
    if (idle_.empty())
      idle_.push_back(std::make_unique<fiber>());
    auto next = std::move(idle_.back());
    idle_.pop_back();
    next->assign(std::move(jobs_.front()));
    jobs_.pop_front();
    lock.unlock();
    resume(std::move(next));
    lock.lock();
  }
} catch (const std::system_error& problem) {
  log_warning("thread_not_started", {},
              log_field("reason", problem.what()) + log_field("next", "raise vm.max_map_count, or add memory"));
}

/// The account that the fibers have posted to gets their inputs together, and often without the wake-up of a worker.
void fiber_thread::run_posted_account() {
  install(nullptr); // it is not a fiber
  run_reserved_actor();
  install(this);
}

void fiber_thread::wait_for_events() {
  using namespace std::chrono_literals;
  run_posted_account();
  const auto began = now();
  const auto until = std::clamp(timeouts_.empty() ? deadline::max() : timeouts_.begin()->first, began, began + 5s);
  std::array<epoll_event, 256> events{};
  const auto count = static_cast<std::size_t>(std::max(
      0, ::epoll_wait(epoll_.get(), events.data(), events.size(), static_cast<int>((until - began + 999us) / 1ms))));
  const auto polled_at = now();
  for (const auto& each : std::span{events}.first(count))
    end_wait(each.data.u64, true);
  std::unique_lock lock{mutex_};
  const auto woken = std::exchange(woken_, {});
  lock.unlock();
  for (const auto each : woken)
    end_wait(each, true);
  // A busy thread must not report a timeout for a socket that is ready.
  while (count < events.size() && !timeouts_.empty() && timeouts_.begin()->first <= polled_at)
    end_wait(timeouts_.begin()->second, false);
}

void fiber_thread::work() {
  install(this);
  while (!is_interrupted_) {
    start_jobs();
    wait_for_events();
  }
  for (const auto last = last_wait_number_; !suspended_.empty() && suspended_.begin()->first <= last;)
    end_wait(suspended_.begin()->first, false);
  while (!suspended_.empty())
    wait_for_events();
  run_posted_account();
  idle_.clear();
}

} // namespace signet::gateway
