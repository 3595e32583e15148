#pragma once
// A process that keeps a core busy is felt by everybody on the machine, whatever its priority: cores share caches and, often, their
// units (docs/benchmarks.md). With the brake on, a process runs for a moment and then stands still for nine times as long as it has
// run. So it gets a tenth of a core, in slices too short to be noticed by its neighbours.

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <sys/types.h>
#include <thread>

namespace signet {

/// What all threads of a process have used, up to now; 0 if there is no such process.
std::chrono::nanoseconds cpu_time_of(pid_t process);

/// Thread-safe. Stops and continues with signals, so no privilege is needed beyond that of ending the process.
class cpu_brake {
public:
  static constexpr auto free_of_charge = std::chrono::milliseconds{5};  ///< CPU time before it takes hold; most turns need less
  static constexpr auto slice = std::chrono::microseconds{500};
  static constexpr int rest_times = 9;

  cpu_brake();
  /// Lets the process go.
  ~cpu_brake();
  cpu_brake(const cpu_brake&) = delete;

  /// Until take_off(), and no longer than the process can be waited for.
  void put_on(pid_t process);
  void take_off();
  /// How long it has stood still since the last call.
  std::chrono::milliseconds held();

private:
  void work();

  std::mutex mutex_;
  std::condition_variable changed_;
  pid_t process_ = 0;  ///< 0: the brake is off
  std::uint64_t times_on_ = 0;
  bool ends_ = false;
  std::chrono::nanoseconds held_{};
  std::thread thread_;
};

} // namespace signet
