#include "storage/lmdb/map_fault.hpp"

#include "storage/lmdb/damage.hpp"

#include <array>
#include <csignal>
#include <string>
#include <unistd.h>

namespace signet::storage {
namespace {

constexpr int exit_storage = 71;

std::array<char, 8192> line;  // made beforehand: a handler may not allocate
std::size_t line_bytes = 0;
thread_local volatile int maps_read = 0;

// Only what is safe in a signal handler.
void on_fault(int number, siginfo_t* about, void*) {
  const bool from_watchdog = number == SIGABRT && about->si_pid != ::getpid();
  if (number == SIGBUS ? about->si_code == BUS_ADRALN : maps_read == 0 || from_watchdog) {
    // A misaligned access, or one that has nothing to do with the store, is a defect, not a disk.
    ::signal(number, SIG_DFL);
    ::raise(number);
    return;
  }
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, line.data(), line_bytes);
  leave_damaged(number == SIGBUS ? "a page of data.mdb cannot be read" : "a page of data.mdb points outside the file", exit_storage);
}

} // namespace

void exit_on_map_fault(const std::filesystem::path& data_directory) {
  const auto text = "signet: input or output failed: cannot read a page of " + (data_directory / "data.mdb").string() +
                    " (it is damaged, or was truncated while it was read). Next: signet verify " + data_directory.string() +
                    "; a node of a cluster is then rebuilt from its peers\n";
  line_bytes = text.copy(line.data(), line.size());
  struct sigaction action {};
  action.sa_sigaction = on_fault;
  action.sa_flags = SA_SIGINFO;
  ::sigemptyset(&action.sa_mask);
  ::sigaction(SIGBUS, &action, nullptr);
  ::sigaction(SIGSEGV, &action, nullptr);
  ::sigaction(SIGABRT, &action, nullptr);  // malloc's, when LMDB has believed a length and written beyond its copy of a page
}

reading_map::reading_map() { maps_read = maps_read + 1; }
reading_map::~reading_map() { maps_read = maps_read - 1; }

void on_map_contradiction(const char* what) {
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, line.data(), line_bytes);
  leave_damaged(what, exit_storage);
}

} // namespace signet::storage
