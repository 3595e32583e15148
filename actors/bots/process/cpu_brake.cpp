#include "actors/bots/process/cpu_brake.hpp"

#include <algorithm>
#include <csignal>
#include <ctime>
#include <utility>

namespace signet {
using std::chrono::nanoseconds;

nanoseconds cpu_time_of(pid_t process) {
  clockid_t clock{};
  timespec time{};
  if (::clock_getcpuclockid(process, &clock) != 0 || ::clock_gettime(clock, &time) != 0)
    return {};
  return std::chrono::seconds{time.tv_sec} + nanoseconds{time.tv_nsec};
}

cpu_brake::cpu_brake() : thread_{[this] { work(); }} {}

cpu_brake::~cpu_brake() {
  {
    std::lock_guard lock{mutex_};
    process_ = 0;
    ends_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void cpu_brake::put_on(pid_t process) {
  {
    std::lock_guard lock{mutex_};
    if (process_ == process)
      return;
    process_ = process;
    ++times_on_;
  }
  changed_.notify_one();
}

void cpu_brake::take_off() {
  std::lock_guard lock{mutex_};
  if (const auto process = std::exchange(process_, 0); process != 0)
    ::kill(process, SIGCONT);
}

std::chrono::milliseconds cpu_brake::held() {
  std::lock_guard lock{mutex_};
  const auto whole = std::chrono::duration_cast<std::chrono::milliseconds>(held_);
  held_ -= whole;
  return whole;
}

void cpu_brake::work() {
  std::unique_lock lock{mutex_};
  while (!ends_) {
    changed_.wait(lock, [this] { return ends_ || process_ != 0; });
    const auto time_on = times_on_;
    const auto still_on = [&] { return process_ != 0 && times_on_ == time_on; };
    const auto wait = [&](nanoseconds time) { return !changed_.wait_for(lock, time, [&] { return !still_on(); }); };
    auto before = cpu_time_of(process_);
    for (nanoseconds left = free_of_charge; left > nanoseconds{} && wait(std::max<nanoseconds>(left, slice));) {
      const auto now = cpu_time_of(process_);
      left = std::max(left - (now - before), nanoseconds{});
      before = now;
    }
    nanoseconds look_again = slice, ran = slice;
    while (still_on()) {
      const auto now = cpu_time_of(process_);
      const auto used = now - std::exchange(before, now);
      // Threads that run side by side are no reason to stand still for longer.
      if (const auto rest = rest_times * std::min(used, ran); rest > nanoseconds{}) {
        ::kill(process_, SIGSTOP);
        const auto since = std::chrono::steady_clock::now();
        const bool goes_on = wait(rest);
        held_ += std::chrono::steady_clock::now() - since;
        if (!goes_on)
          break;
        ::kill(process_, SIGCONT);
        look_again = slice;
      } else {
        look_again = std::min<nanoseconds>(2 * look_again, 10 * slice);  // it waits for something
      }
      const auto since = std::chrono::steady_clock::now();
      wait(look_again);
      ran = std::chrono::steady_clock::now() - since;
    }
  }
}

} // namespace signet
