#pragma once

#include <cstdint>
#include <sys/types.h>

namespace signet {

/// Whether every thread of a process waits for an event, such as input. A thread that waits for a core or for the disk
/// does not count as idle. False if the process has ended.
bool is_process_idle(pid_t process);

/// 0 if there is no such process.
std::uint64_t count_threads(pid_t process);

} // namespace signet
