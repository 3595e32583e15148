#include "actors/supervision/scheduler.hpp"

#include <caf/detail/thread_safe_actor_clock.hpp>
#include <caf/execution_unit.hpp>
#include <caf/scheduled_actor.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>

#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <pthread.h>
#include <thread>
#include <utility>
#include <vector>

namespace signet {
namespace {

/// The actor that this thread runs, until the thread has taken on a job to run next.
thread_local caf::scheduled_actor* unclaimed_run = nullptr;

/// Set while this thread runs a job. It also gets the jobs that the actor causes with an anonymous send.
thread_local caf::execution_unit* running_unit = nullptr;

/// Whether this thread returns to the queue after the current handler. True at most once in a run.
bool claims_next_job() {
  if (unclaimed_run == nullptr || !unclaimed_run->mailbox().empty())
    return false;
  unclaimed_run = nullptr;
  return true;
}

/// Every job that is pushed has a worker: a sleeping one is woken, the caller has claimed it, or all are busy. A worker
/// that is still waking up takes a second job too, because most jobs are shorter than another wake-up.
/// A null job ends the worker that takes it.
class job_queue {
public:
  struct sleeper {
    std::condition_variable wake;
    bool is_woken = false;
  };

  void push(caf::resumable* job, bool is_claimed) {
    std::unique_lock lock{mutex_};
    jobs_.push_back(job);
    if (is_claimed || sleepers_.empty() || (job != nullptr && jobs_.size() <= 2 * waking_))
      return;
    ++waking_;
    auto* newest = sleepers_.back(); // its caches are the warmest, and the other workers stay asleep
    sleepers_.pop_back();
    newest->is_woken = true;
    lock.unlock();
    newest->wake.notify_one();
  }

  caf::resumable* pop(sleeper& worker) {
    std::unique_lock lock{mutex_};
    while (jobs_.empty()) {
      worker.is_woken = false;
      sleepers_.push_back(&worker);
      worker.wake.wait(lock, [&] { return worker.is_woken; });
      --waking_;
    }
    auto* job = jobs_.front();
    jobs_.pop_front();
    return job;
  }

  bool is_idle(std::size_t workers) {
    const std::lock_guard lock{mutex_};
    return jobs_.empty() && sleepers_.size() == workers;
  }

  std::deque<caf::resumable*> take_all() {
    const std::lock_guard lock{mutex_};
    return std::exchange(jobs_, {});
  }

private:
  std::mutex mutex_;
  std::deque<caf::resumable*> jobs_;
  std::vector<sleeper*> sleepers_;
  std::size_t waking_ = 0; // workers that were woken and have not looked at the queue yet
};

void run_job(caf::resumable* job, caf::execution_unit& unit, job_queue& queue, std::size_t messages_max) {
  if (job->subtype() == caf::resumable::scheduled_actor)
    unclaimed_run = static_cast<caf::scheduled_actor*>(job);
  running_unit = &unit;
  const auto outcome = job->resume(&unit, messages_max);
  running_unit = nullptr;
  unclaimed_run = nullptr;
  if (outcome == caf::resumable::resume_later)
    queue.push(job, false); // the queue keeps its reference
  else
    intrusive_ptr_release(job);
}

/// A thread outside the pool, while it runs a reserved actor. It has other duties, so its work is bounded.
class guest final : public caf::execution_unit {
public:
  guest(caf::actor_system& system, job_queue& queue, caf::resumable* first, int actors_max)
      : execution_unit{&system}, queue_{queue}, next_{first}, actors_left_{actors_max} {}

  void exec_later(caf::resumable* job) override {
    if (actors_left_ > 0 && next_ == nullptr && claims_next_job())
      next_ = job;
    else
      queue_.push(job, false);
  }

  void run() {
    while (auto* job = std::exchange(next_, nullptr)) {
      --actors_left_;
      run_job(job, *this, queue_, messages_max);
    }
  }

private:
  static constexpr std::size_t messages_max = 2;

  job_queue& queue_;
  caf::resumable* next_;
  int actors_left_;
};

thread_local int reservable_actors = 0;
thread_local std::optional<guest> reserved;

class worker final : public caf::execution_unit {
public:
  worker(caf::actor_system& system, job_queue& queue, std::size_t messages_per_run)
      : execution_unit{&system}, queue_{queue}, thread_{[this, messages_per_run] { run(messages_per_run); }} {}

  void exec_later(caf::resumable* job) override { queue_.push(job, claims_next_job()); }
  void join() { thread_.join(); }

private:
  void run(std::size_t messages_per_run) {
    ::pthread_setname_np(::pthread_self(), "signet.worker");
    while (auto* job = queue_.pop(sleeper_))
      run_job(job, *this, queue_, messages_per_run);
  }

  job_queue& queue_;
  job_queue::sleeper sleeper_;
  std::thread thread_; // last, because it uses the other members
};

class sleeping_scheduler final : public caf::scheduler::abstract_coordinator {
public:
  using abstract_coordinator::abstract_coordinator;

  void enqueue(caf::resumable* job) override {
    if (running_unit != nullptr && &running_unit->system() == &system())
      running_unit->exec_later(job);
    else if (reservable_actors > 0 && !reserved && queue_.is_idle(num_workers()))
      reserved.emplace(system(), queue_, job, reservable_actors);
    else
      queue_.push(job, false);
  }

  caf::actor_clock& clock() noexcept override { return clock_; }

  void start() override {
    for (std::size_t i = 0; i < num_workers(); ++i)
      workers_.emplace_back(system(), queue_, max_throughput());
    timers_ = std::thread{[this] {
      ::pthread_setname_np(::pthread_self(), "signet.timers");
      clock_.run_dispatch_loop();
    }};
    abstract_coordinator::start();
  }

  void stop() override {
    for (std::size_t i = 0; i < workers_.size(); ++i)
      queue_.push(nullptr, false);
    for (auto& each : workers_)
      each.join();
    stop_actors();
    for (auto jobs = queue_.take_all(); !jobs.empty(); jobs = queue_.take_all())
      for (auto* job : jobs)
        cleanup_and_release(job);
    clock_.cancel_dispatch_loop();
    timers_.join();
  }

private:
  job_queue queue_;
  std::deque<worker> workers_;
  caf::detail::thread_safe_actor_clock clock_;
  std::thread timers_;
};

} // namespace

caf::actor_system::module* make_scheduler(caf::actor_system& system) { return new sleeping_scheduler{system}; }

reserve_ready_actor::reserve_ready_actor(int actors_max) { reservable_actors = actors_max; }
reserve_ready_actor::~reserve_ready_actor() { reservable_actors = 0; }

void run_reserved_actor() {
  if (!reserved)
    return;
  reserved->run();
  reserved.reset();
}

} // namespace signet
