#pragma once
// One thread that runs many jobs, each in a fiber. Where the client library would block, the job is suspended instead.

#include "clients/cpp/runtime.hpp"
#include "gateway/runtime/fiber.hpp"
#include "messages/util/descriptor.hpp"

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <thread>

namespace signet::gateway {

using client_core::deadline;
using client_core::in;

class fiber_thread final : public client_core::runtime {
public:
  /// Further jobs wait while `jobs_max` have begun.
  explicit fiber_thread(std::size_t jobs_max);
  /// Interrupts the jobs that have begun and waits for them. The others are discarded.
  ~fiber_thread() override;

  /// Any thread may call these four.
  void run(std::function<void()> job);
  std::size_t load() const { return load_; }
  void interrupt();
  /// Ends the wait with this number, unless it has ended already.
  void wake(std::uint64_t wait_number);

  /// Null unless a job calls it. Only jobs may call the functions below.
  static fiber_thread* of_caller();
  std::uint64_t next_wait_number() const { return last_wait_number_ + 1; }
  /// It may return early. True: wake() or a socket has ended the wait.
  bool suspend(deadline until);
  bool wait(int socket, short events, deadline until) override;
  bool is_interrupted() const override { return is_interrupted_; }

private:
  void work();
  void start_jobs();
  void resume(std::unique_ptr<fiber> next);
  void end_wait(std::uint64_t number, bool is_woken);
  void run_posted_account();
  void wait_for_events();

  const std::size_t jobs_max_;
  const descriptor epoll_, signal_;
  std::atomic<std::size_t> load_{0};
  std::atomic<bool> is_interrupted_{false};
  std::mutex mutex_; // for the next two
  std::deque<std::function<void()>> jobs_;
  std::vector<std::uint64_t> woken_;

  std::unique_ptr<fiber> running_;
  std::vector<std::unique_ptr<fiber>> idle_;
  std::map<std::uint64_t, std::unique_ptr<fiber>> suspended_;
  std::multimap<deadline, std::uint64_t> timeouts_;
  std::uint64_t last_wait_number_ = 0;
  bool is_woken_ = false;
  std::jthread thread_;
};

} // namespace signet::gateway
