#pragma once
// Cluster time, which a node uses for expiry, timers and the timestamps of log entries. Plain C++: it reads no clock
// and no log.
//
// It advances with a monotonic clock and tracks the machine's clock unless that jumps. A jump is not followed at once,
// because a few seconds of a wrong clock would end every session and fire every timer. It is followed once it has
// lasted for follow_after_ms, and
//   - in a cluster: a majority of the clocks agree on it, so one wrong clock affects no node, not even its own;
//   - on a single node: it is at most an hour, or a week if the kernel reports a synchronised clock. A larger jump
//     needs the operator's confirmation.
// A starting node resumes from the time of its log, which lags by the node's downtime.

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
  bool synchronised = false;           ///< the kernel says that something keeps the machine's clock right
  std::size_t clocks = 1;              ///< of this node and the other voters; 1: it is alone
  std::vector<clock_reading> others{}; ///< of the other voters, those who were heard of lately
};

class judged_clock {
public:
  /// Clocks that are no further apart are the same, and are brought together little by little.
  static constexpr std::int64_t near_ms = 5'000;
  static constexpr std::int64_t follow_after_ms = 10 * 60'000;

  /// The offset of a clock from cluster time.
  struct gap {
    std::int64_t by_ms = 0;
    running_ms since{};
    bool operator==(const gap&) const = default;
  };

  /// Starts at `time`. `was_off`: the node was down for an unknown period, so the real time may be much later.
  judged_clock(running_ms now, wall_ms time, bool was_off);

  /// At least every few seconds.
  void step(const clock_sight& now);
  wall_ms at(running_ms now) const;

  std::int64_t ahead() const { return ahead_; } ///< cluster time minus the running clock
  /// Of the machine's clock.
  const std::optional<gap>& machine() const { return machine_; }
  /// Nobody says another time: a log that says a later one is wrong.
  bool settled() const { return settled_; }
  /// The node has started from the time of its log, and has not heard from a majority yet. Until then, downtime cannot
  /// be told from a jump of the machine's clock, so no jump is reported.
  bool awaits_majority() const { return awaits_majority_; }
  /// The jump is too large to follow without the operator's confirmation.
  bool asks() const { return asks_; }
  /// The operator says that the clocks are right. False: they are not apart, or those of the other nodes say something
  /// else.
  bool accept();

private:
  std::int64_t time(running_ms now) const { return static_cast<std::int64_t>(value(now)) + ahead_; }
  void go_to(std::int64_t by);

  std::int64_t ahead_ = 0; // cluster time minus the running clock
  running_ms last_{};
  bool was_off_;
  bool asks_ = false, settled_ = false, awaits_majority_ = false;
  std::optional<gap> machine_, agreed_;
};

inline std::int64_t signed_ms(wall_ms time) { return static_cast<std::int64_t>(value(time)); }
inline std::int64_t signed_ms(running_ms time) { return static_cast<std::int64_t>(value(time)); }
inline bool near(std::int64_t a, std::int64_t b) { return std::abs(a - b) <= judged_clock::near_ms; }

} // namespace signet
