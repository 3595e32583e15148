#include "actors/bots/process/process_state.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string>

namespace signet {
namespace {

/// The directories of the threads in /proc. Empty if the process has ended.
std::vector<std::filesystem::path> threads_of(pid_t process) {
  std::vector<std::filesystem::path> out;
  std::error_code gone;
  std::filesystem::directory_iterator thread{"/proc/" + std::to_string(process) + "/task", gone}, end;
  for (; !gone && thread != end; thread.increment(gone))
    out.push_back(thread->path());
  return gone ? std::vector<std::filesystem::path>{} : out;
}

/// The letter of proc_pid_status(5), or 0 if the thread has ended.
char state_of_thread(const std::filesystem::path& thread) {
  constexpr std::string_view field = "State:\t";
  std::ifstream status{thread / "status"};
  for (std::string line; std::getline(status, line);)
    if (line.starts_with(field))
      return line[field.size()];
  return 0;
}

} // namespace

std::vector<thread_times> read_thread_times(pid_t process) {
  std::vector<thread_times> out;
  for (const auto& thread : threads_of(process)) {
    std::int64_t ran_ns = 0, waited_ns = 0;
    if (std::ifstream{thread / "schedstat"} >> ran_ns >> waited_ns)
      out.push_back({.id = std::stoi(thread.filename()),
                     .is_runnable = state_of_thread(thread) == 'R',
                     .ran = std::chrono::nanoseconds{ran_ns},
                     .waited = std::chrono::nanoseconds{waited_ns}});
  }
  return out;
}

bool is_process_idle(pid_t process) {
  const auto threads = threads_of(process);
  return !threads.empty() &&
         std::ranges::all_of(threads, [](const auto& each) { return state_of_thread(each) == 'S'; });
}

} // namespace signet
