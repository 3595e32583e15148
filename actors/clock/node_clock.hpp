#pragma once
// CLOCK: this node's source of cluster time, a wrapper of judged_clock. Expiry, timers and log entries use it, never
// the machine's clock. Clock jumps and their outcomes are reported in the operational log and in `signet status`.
//
// DATA/clock stores the offset of cluster time from the machine's running clock, so a restarted node knows the time
// whatever the machine's clock says. A reboot invalidates the offset. The file also stores the time of sure_clock, from
// which that clock resumes after a reboot. Losing the file loses no data.

#include "actors/clock/sure_clock.hpp"
#include "messages/admin/clock.hpp"
#include "messages/errors.hpp"
#include "messages/seams.hpp"

#include <atomic>
#include <filesystem>
#include <functional>
#include <mutex>

namespace signet {

class node_clock final : public clock_source {
public:
  /// Of node `name`, whose data directory is `data` and whose log ends at `log_time`; 0: it has no entries yet.
  /// A restored node starts at `restore_time`. Only one machine has said that time, so sure() starts at `log_time`.
  node_clock(std::string name, const std::filesystem::path& data, wall_ms log_time, wall_ms restore_time);

  wall_ms wall() const override;
  steady_ms steady() const override { return system_clock().steady(); }
  /// What the machine's clock says while this one does not follow it; 0: it does, or the log knows that time from
  /// before. A connect token that is fresh by it is fresh, so that a paused machine, or a log that a wrong clock has
  /// led astray, locks nobody out.
  wall_ms doubted() const;
  /// See sure_clock.hpp. Any thread.
  wall_ms sure() const;

  struct named_reading {
    std::string node;
    clock_reading clocks;
  };
  /// Once a second or so, by one thread at a time. `clocks`: as in clock_sight. `was_before`: whether the log knows a
  /// time.
  void look(std::size_t clocks, std::vector<named_reading> others, const std::function<bool(wall_ms)>& was_before);

  /// A log whose time this is behind has been led astray. Any thread.
  bool corrects(wall_ms log_time) const;

  /// The operator says that the machine's clock is right. An error says why it is not followed. Any thread.
  result<admin::clock::accepted> accept();
  /// A node starts at the time of its log. These say what must happen before it follows the machine. Any thread.
  bool awaits_majority() const;
  bool awaits_operator() const;
  /// The node is one of several voters, and no majority of their clocks agrees with its time. Any thread.
  bool awaits_agreement() const;
  /// After a restore, the time in which a lone node did not run counts for deletion. False: the operator must confirm
  /// the clock first. Any thread.
  bool count_downtime();
  /// For the status. Any thread.
  admin::clock::state picture() const;

private:
  void tell(const std::optional<judged_clock::gap>& before, bool asked, std::int64_t moved_by, running_ms now);
  void keep();

  struct past_jump {
    std::int64_t by_ms = 0;
    running_ms since{}, until{};
  };

  const std::string name_, boot_;
  const std::filesystem::path file_;
  mutable std::mutex mutex_; // of all that follows, but for what is atomic
  judged_clock cluster_time_;
  sure_clock sure_;
  running_ms keep_at_{};
  std::optional<std::int64_t> kept_;
  std::optional<past_jump> past_;
  std::vector<named_reading> others_;
  bool synchronised_ = false, alone_ = true;
  std::atomic<std::int64_t> ahead_{0};      // cluster time minus the running clock
  std::atomic<std::int64_t> unknown_at_{0}; // how far the machine's clock is behind, when the log did not know its time
};

} // namespace signet
