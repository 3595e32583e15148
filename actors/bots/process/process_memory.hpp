#pragma once

#include <cstdint>
#include <sys/types.h>

namespace signet {

/// The memory that a process occupies and that the kernel cannot drop: anonymous and shared pages, swap and page
/// tables. 0 if there is no such process.
std::uint64_t memory_bytes_of(pid_t process);

} // namespace signet
