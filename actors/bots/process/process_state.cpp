#include "actors/bots/process/process_state.hpp"

#include <filesystem>
#include <fstream>
#include <string>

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

} // namespace signet
