#pragma once
// The time by which a node decides: when something ends or is due, and what its entries in the log say. Plain C++: no
// clock, no log.
//
// It runs on by a clock that never jumps, and stays near to the clock of the machine as long as that one does not jump.
// A jump is not followed at once: for some seconds of a wrong clock, everybody would be logged out and every timer
// would fire. It is followed when it has stood for follow_after_ms, and
//   - in a cluster: when a majority of its clocks agree on it. So one wrong clock moves nothing, and its own node least
//   of all;
//   - on a node alone: when it is no wider than an hour, or a week while the kernel says that something keeps the clock
//   right. Anything
//     wider waits for the operator.
// A node that starts goes on from the time of its log, which is as old as the node has been off.

#include "messages/ids.hpp"

#include <cstdlib>
#include <optional>
#include <vector>

namespace signet {

/// Milliseconds since this machine was booted, also while it slept.
enum class running_ms : std::uint64_t {};

/// What another node says of its clocks, as they would be now.
struct clock_reading {
  wall_ms machine{}, judged{};
};

struct clock_sight {
  running_ms at{};
  wall_ms machine{};
  bool synchronised = false; ///< the kernel says that something keeps the machine's clock right
  std::size_t clocks = 1;    ///< of this node and the other voters; 1: it is alone, or the others tell nothing
  std::vector<clock_reading> others{}; ///< of the other voters, those who were heard of lately
};

class judged_clock {
public:
  /// Clocks that are no further apart are the same, and are brought together little by little.
  static constexpr std::int64_t near_ms = 5'000;
  static constexpr std::int64_t follow_after_ms = 10 * 60'000;

  /// What a clock says beside the judged time.
  struct gap {
    std::int64_t by_ms = 0;
    running_ms since{};
    bool operator==(const gap&) const = default;
  };

  /// It is `time` now. `was_off`: time has gone by that nobody has counted, so it may be much later.
  judged_clock(running_ms now, wall_ms time, bool was_off);

  /// At least every few seconds.
  void step(const clock_sight& now);
  wall_ms at(running_ms now) const;

  std::int64_t ahead() const { return ahead_; } ///< of the judged time before the running clock
  /// Of the machine's clock.
  const std::optional<gap>& machine() const { return machine_; }
  /// Nobody says another time: a log that says a later one is wrong.
  bool settled() const { return settled_; }
  /// The node has started from the time of its log, and has not heard from a majority yet. Until then, downtime cannot
  /// be told from a jump of the machine's clock, so no jump is reported.
  bool awaits_majority() const { return awaits_majority_; }
  /// The jump is too wide to be followed unasked.
  bool asks() const { return asks_; }
  /// The operator says that the clocks are right. False: they are not apart, or those of the other nodes say something
  /// else.
  bool accept();

private:
  std::int64_t time(running_ms now) const { return static_cast<std::int64_t>(value(now)) + ahead_; }
  void go_to(std::int64_t by);

  std::int64_t ahead_ = 0; // of the judged time before the running clock
  running_ms last_{};
  bool was_off_;
  bool asks_ = false, settled_ = false, awaits_majority_ = false;
  std::optional<gap> machine_, agreed_;
};

inline std::int64_t signed_ms(wall_ms time) { return static_cast<std::int64_t>(value(time)); }
inline std::int64_t signed_ms(running_ms time) { return static_cast<std::int64_t>(value(time)); }
inline bool near(std::int64_t a, std::int64_t b) { return std::abs(a - b) <= judged_clock::near_ms; }

} // namespace signet
