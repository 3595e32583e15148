#include "storage/lmdb/map_fault.hpp"

#include "storage/lmdb/damage.hpp"

#include <array>
#include <charconv>
#include <csignal>
#include <cstdint>
#include <fcntl.h>
#include <string>
#include <unistd.h>

namespace signet::storage {
namespace {

constexpr int exit_storage = 71;

/// Made beforehand, because a signal handler may not allocate.
class prepared_line {
public:
  void set(const std::string& text) { size_ = text.copy(text_.data(), text_.size()); }
  void print() const { [[maybe_unused]] const auto written = ::write(STDERR_FILENO, text_.data(), size_); }

private:
  std::array<char, 8192> text_{};
  std::size_t size_ = 0;
};
prepared_line damage_line, crash_line;
thread_local volatile int maps_read = 0, repairs = 0;

/// `line` is from /proc/self/maps: "START-END PERMISSIONS OFFSET DEVICE INODE PATH".
bool maps_store_at(std::string_view line, std::uintptr_t address) {
  if (!line.ends_with(".mdb") && !line.ends_with(".mdb (deleted)"))
    return false;
  std::uintptr_t start = 0, end = 0;
  const auto* const dash = std::from_chars(line.data(), line.data() + line.size(), start, 16).ptr;
  std::from_chars(dash + 1, line.data() + line.size(), end, 16);
  return start <= address && address < end;
}

/// LMDB does not tell where its map is, so this asks the kernel. Safe in a signal handler.
bool is_in_store_map(const void* address) {
  const int maps = ::open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
  std::array<char, 4096> block;
  std::array<char, 8192> line;
  std::size_t used = 0;
  bool found = false;
  for (ssize_t size = 0; !found && (size = ::read(maps, block.data(), block.size())) > 0;)
    for (const char each : std::string_view{block.data(), static_cast<std::size_t>(size)}) {
      if (each == '\n') {
        found = found || maps_store_at({line.data(), used}, reinterpret_cast<std::uintptr_t>(address));
        used = 0;
      } else if (used < line.size()) {
        line[used++] = each;
      }
    }
  ::close(maps);
  return found;
}

// Only what is safe in a signal handler.
void on_fault(int number, siginfo_t* about, void*) {
  const bool is_from_kernel = about->si_code > 0;
  const bool is_own = is_from_kernel || about->si_pid == ::getpid();
  const bool is_misaligned = number == SIGBUS && about->si_code == BUS_ADRALN;
  if ((is_from_kernel && !is_misaligned && is_in_store_map(about->si_addr)) || (is_own && repairs != 0)) {
    damage_line.print();
    leave_damaged("a page of data.mdb cannot be read", exit_storage);
  }
  if (is_own && maps_read != 0)
    crash_line.print();
  ::signal(number, SIG_DFL);
  ::raise(number);
}

} // namespace

void exit_on_map_fault(const std::filesystem::path& data_directory) {
  damage_line.set("signet: input or output failed: cannot read a page of " + (data_directory / "data.mdb").string() +
                  " (it is damaged, or was truncated while it was read). Next: signet verify " + data_directory.string() +
                  "; a node of a cluster is then rebuilt from its peers\n");
  crash_line.set("signet: crashed while it accessed its store, but not at an address of the store's file. Next: signet verify " +
                 data_directory.string() + "; if that passes, report this crash as a bug, and otherwise recover or restore the node\n");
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

repairing_store::repairing_store() { repairs = repairs + 1; }
repairing_store::~repairing_store() { repairs = repairs - 1; }

void on_map_contradiction(const char* what) {
  damage_line.print();
  leave_damaged(what, exit_storage);
}

} // namespace signet::storage
