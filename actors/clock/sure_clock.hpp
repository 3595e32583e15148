#pragma once
// A lower bound on the current time. Deletion uses it, because deletion cannot be undone. Plain C++.
//
// It is never ahead of cluster time. In a cluster it is the time that a majority of the machines' clocks has reached.
// Otherwise it counts only observed elapsed time, plus 0.1% to make up for drift and short reboots.

#include "actors/clock/judged_clock.hpp"

#include <algorithm>
#include <functional>

namespace signet {

class sure_clock {
public:
  sure_clock(running_ms now, wall_ms time) : last_{now}, time_{time} {}

  void step(const clock_sight& now, wall_ms judged) {
    const auto hurried = [](running_ms at) { return value(at) + value(at) / 1'000; };
    std::vector machines{now.machine};
    for (const auto& each : now.others)
      machines.push_back(each.machine);
    std::ranges::sort(machines, std::greater{});
    const bool by_majority = now.clocks > 1 && machines.size() > now.clocks / 2;
    time_ = std::min(judged, by_majority ? machines[now.clocks / 2]
                                         : wall_ms{value(time_) + hurried(std::max(now.at, last_)) - hurried(last_)});
    last_ = now.at;
  }
  wall_ms time() const { return time_; }
  running_ms last_step() const { return last_; }

private:
  running_ms last_;
  wall_ms time_;
};

} // namespace signet
