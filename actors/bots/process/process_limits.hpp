#pragma once
// Compares a running process with the limits of the sandbox.

#include <cstdint>
#include <string>
#include <string_view>
#include <sys/types.h>

namespace signet {

/// Checks the limits that the kernel does not enforce in every case. Returns the name of one that the process exceeds,
/// or an empty text.
std::string find_exceeded_limit(pid_t process, std::uint32_t memory_mib);

/// After a turn has failed with `error`: a clause that names the limit which the process has reached, or an empty text.
std::string explain_failed_turn(pid_t process, std::string_view error, std::uint32_t memory_mib);

} // namespace signet
