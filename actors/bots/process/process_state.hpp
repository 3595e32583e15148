#pragma once

#include <sys/types.h>

namespace signet {

/// Whether every thread of a process waits for an event, such as input. A thread that waits for a core or for the disk
/// does not count as idle. False if the process has ended.
bool is_process_idle(pid_t process);

} // namespace signet
