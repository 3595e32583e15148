#include "actors/bots/process/process_limits.hpp"

#include "actors/bots/process/process_memory.hpp"
#include "actors/bots/sandbox/limits.hpp"

#include <sys/stat.h>

namespace signet {
namespace {

/// For memory that the kernel's limit does not count, such as shared or write-protected pages. The margin leaves an
/// ordinary leak to the kernel, which fails the allocation in the turn that makes it.
bool exceeds_memory([[maybe_unused]] pid_t process, [[maybe_unused]] std::uint32_t memory_mib) {
#ifdef __SANITIZE_ADDRESS__
  return false;
#else
  const auto limit = std::uint64_t{memory_mib} << 20;
  return memory_bytes_of(process) > limit + limit / 4;
#endif
}

bool exceeds_threads(pid_t process) {
  // As for any directory, the link count is two more than the number of subdirectories.
  struct stat about {};
  return ::stat(("/proc/" + std::to_string(process) + "/task").c_str(), &about) == 0 &&
         about.st_nlink > bot_threads_max + 2;
}

/// The kernel assigns the lowest free number, so the highest one is open only if all others have been.
bool has_used_all_descriptors(pid_t process) {
  const auto highest = "/proc/" + std::to_string(process) + "/fd/" + std::to_string(bot_open_files_limit() - 1);
  struct stat about {};
  return ::lstat(highest.c_str(), &about) == 0;
}

} // namespace

std::string find_exceeded_limit(pid_t process, std::uint32_t memory_mib) {
  if (exceeds_memory(process, memory_mib))
    return "memory limit of " + std::to_string(memory_mib) + " MiB";
  if (exceeds_threads(process))
    return "limit of " + std::to_string(bot_threads_max) + " threads";
  return {};
}

std::string explain_failed_turn(pid_t process, std::string_view error, std::uint32_t memory_mib) {
  return has_used_all_descriptors(process) ? explain_open_files_limit() : explain_limit(error, memory_mib);
}

} // namespace signet
