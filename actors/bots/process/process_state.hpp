#pragma once

#include <chrono>
#include <sys/types.h>
#include <vector>

namespace signet {

struct thread_times {
  pid_t id = 0;
  bool is_runnable = false; ///< it runs, or waits for a core
  std::chrono::nanoseconds ran{};
  std::chrono::nanoseconds waited{}; ///< for a core, without a wait that still lasts
};

/// Empty if the process has ended, or if the kernel keeps no scheduler statistics.
std::vector<thread_times> read_thread_times(pid_t process);

/// Whether every thread of a process waits for an event, such as input. A thread that waits for a core or for the disk
/// does not count as idle. False if the process has ended.
bool is_process_idle(pid_t process);

} // namespace signet
