#include "actors/bots/process_state.hpp"

#include <filesystem>
#include <fstream>
#include <string>
#include <sys/stat.h>

namespace signet {
namespace {

bool is_thread_sleeping(const std::filesystem::path& thread) {
  std::ifstream status{thread / "status"};
  for (std::string line; std::getline(status, line);)
    if (line.starts_with("State:"))
      return line.starts_with("State:\tS");
  return false;
}

} // namespace

bool is_process_idle(pid_t process) {
  std::error_code gone;
  std::filesystem::directory_iterator thread{"/proc/" + std::to_string(process) + "/task", gone}, end;
  for (; !gone && thread != end; thread.increment(gone))
    if (!is_thread_sleeping(thread->path()))
      return false;
  return !gone;
}

std::uint64_t count_threads(pid_t process) {
  // As for any directory, the link count is two more than the number of subdirectories.
  struct stat about {};
  const bool exists = ::stat(("/proc/" + std::to_string(process) + "/task").c_str(), &about) == 0;
  return exists && about.st_nlink > 2 ? about.st_nlink - 2 : 0;
}

} // namespace signet
