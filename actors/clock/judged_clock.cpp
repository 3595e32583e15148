#include "actors/clock/judged_clock.hpp"

#include <algorithm>
#include <cstdlib>

namespace signet {
namespace {

constexpr std::int64_t hour_ms = 3'600'000, day_ms = 24 * hour_ms;
/// A node that was off for longer is asked about: its clock may have lost the year.
constexpr std::int64_t off_ms_max = 30 * day_ms, off_ms_max_synchronised = 365 * day_ms;
/// Frames of other nodes may be late by seconds on a busy machine: nothing below counts as another time.
constexpr std::int64_t far_ms = 30'000;
/// Slewing is limited to elapsed time divided by this, so cluster time neither stops nor races ahead.
constexpr std::int64_t pull_part = 8;

/// What `many` of these agree on; `own`, if it is among them.
std::optional<std::int64_t> agreed_by(std::size_t many, std::vector<std::int64_t> times,
                                      std::optional<std::int64_t> own) {
  std::optional<std::int64_t> out;
  std::sort(times.begin(), times.end());
  for (std::size_t first = 0; first + many <= times.size(); ++first) {
    const auto from = times[first], until = times[first + many - 1];
    if (!near(from, until))
      continue;
    if (own && from <= *own && *own <= until)
      return own;
    out = times[first + many / 2];
  }
  return out;
}

/// A gap of another width is a new one.
void see(std::optional<judged_clock::gap>& what, std::int64_t by, running_ms now) {
  if (near(by, 0))
    what.reset();
  else if (!what || !near(what->by_ms, by))
    what = judged_clock::gap{by, now};
}

} // namespace

judged_clock::judged_clock(running_ms now, wall_ms time, bool was_off)
    : ahead_{signed_ms(time) - static_cast<std::int64_t>(value(now))}, last_{now}, was_off_{was_off} {}

wall_ms judged_clock::at(running_ms now) const {
  return wall_ms{static_cast<std::uint64_t>(std::max<std::int64_t>(0, time(now)))};
}

void judged_clock::go_to(std::int64_t by) {
  ahead_ += by;
  was_off_ = asks_ = false;
  agreed_.reset();
}

void judged_clock::step(const clock_sight& now) {
  const auto passed = static_cast<std::int64_t>(value(now.at) - value(last_));
  last_ = now.at;
  const bool alone = now.clocks <= 1;
  const auto majority = now.clocks / 2 + 1;
  const auto own = signed_ms(now.machine);
  std::vector<std::int64_t> machines{own}, judged;
  for (const auto& each : now.others) {
    machines.push_back(signed_ms(each.machine));
    judged.push_back(signed_ms(each.judged));
  }

  const auto right = alone ? std::optional{own} : agreed_by(majority, machines, own);
  // Adopt a time that a majority agrees on without this node: it has just started, or its machine was paused. A node
  // that followed a clock jump just before the others keeps its time.
  if (const auto theirs = alone ? std::nullopt : agreed_by(majority, judged, std::nullopt);
      theirs && std::abs(*theirs - time(now.at)) > far_ms && (was_off_ || !right || !near(*right, time(now.at))))
    go_to(*theirs - time(now.at));

  if (!right) {
    agreed_.reset();
    asks_ = false;
  } else {
    const auto by = *right - time(now.at);
    see(agreed_, by, now.at);
    const auto off_max = !alone ? by : now.synchronised ? off_ms_max_synchronised : off_ms_max;
    const auto wide = alone && std::abs(by) > (now.synchronised ? 7 * day_ms : hour_ms);
    if (!agreed_) {
      ahead_ += std::clamp(by, -passed / pull_part, passed / pull_part);
      was_off_ = false;
    } else if (was_off_ && by > 0 && by <= off_max) {
      go_to(by);
    } else if (!wide && value(now.at) - value(agreed_->since) >= follow_after_ms) {
      go_to(by);
    }
    asks_ = agreed_ && wide;
  }
  settled_ = right && !agreed_;
  awaits_majority_ = was_off_ && machines.size() < majority && own > time(now.at);
  see(machine_, awaits_majority_ ? 0 : own - time(now.at), now.at);
}

bool judged_clock::accept() {
  if (!agreed_)
    return false;
  go_to(agreed_->by_ms);
  machine_.reset();
  return settled_ = true;
}

} // namespace signet
