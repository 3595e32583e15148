#include "tests/gateway_simulation/event_loop.hpp"

#include <iostream>

namespace signet::gateway::simulation {

void event_loop::in_order(deadline& last, milliseconds delay, std::function<void()> event) {
  last = std::max(last, now_ + delay);
  events_.emplace(last, std::move(event));
}

void event_loop::run_for(milliseconds duration) {
  const auto end = now_ + duration;
  for (std::size_t count = 0; !events_.empty() && events_.begin()->first <= end; ++count) {
    require(count < 1'000'000, "the gateway is in a busy loop");
    const auto next = events_.extract(events_.begin());
    now_ = std::max(now_, next.key());
    next.mapped()();
  }
  now_ = end;
}

void event_loop::start_job(std::function<void()> job) {
  if (idle_.empty())
    idle_.push_back(std::make_unique<fiber>());
  const auto& added = jobs_[++last_job_] = std::move(idle_.back());
  idle_.pop_back();
  added->assign([this, job = std::move(job)] {
    try {
      if (!is_killing_)
        job();
    } catch (const killed&) {
      // Its process has ended.
    } catch (...) {
      failure_ = std::current_exception();
    }
    idle_.push_back(std::move(jobs_.extract(running_).mapped()));
  });
  after(up_to(2ms), [this, number = last_job_] { resume(number); });
}

void event_loop::resume(std::uint64_t job) {
  running_ = job;
  if (jobs_.contains(job))
    jobs_.at(job)->resume();
  running_ = 0;
  if (failure_)
    std::rethrow_exception(std::exchange(failure_, nullptr));
}

void event_loop::kill_jobs() {
  is_killing_ = true;
  while (!jobs_.empty())
    resume(jobs_.begin()->first);
  is_killing_ = false;
}

bool event_loop::wait(int, short, deadline until) {
  require(running_ != 0, "an account has blocked");
  events_.emplace(until, [this, job = running_] { resume(job); });
  jobs_.at(running_)->suspend();
  if (is_killing_)
    throw killed{};
  return false;
}

void event_loop::trace(const std::string& line) {
  const auto timed = std::to_string(value(steady()) - 3'600'000) + " " + line;
  digest_ += std::hash<std::string>{}(timed);
  if (is_tracing)
    std::cout << timed << std::endl;
}

} // namespace signet::gateway::simulation
