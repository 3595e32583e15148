#include "actors/bots/process/process_memory.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

namespace signet {
namespace {

std::uint64_t memory_bytes_in_status(const std::filesystem::path& file) {
  std::ifstream status{file};
  std::uint64_t kib = 0;
  for (std::string line; std::getline(status, line);)
    for (const std::string_view field : {"RssAnon:", "RssShmem:", "VmSwap:", "VmPTE:"})
      if (line.starts_with(field))
        kib += std::strtoull(line.c_str() + field.size(), nullptr, 10);
  return kib * 1'024;
}

} // namespace

std::uint64_t memory_bytes_of(pid_t process) {
  // Every thread reports the whole process, except for a main thread that has exited before the others.
  std::error_code gone;
  std::filesystem::directory_iterator thread{"/proc/" + std::to_string(process) + "/task", gone}, end;
  for (; !gone && thread != end; thread.increment(gone))
    if (const auto used = memory_bytes_in_status(thread->path() / "status"); used > 0)
      return used;
  return 0;
}

} // namespace signet
