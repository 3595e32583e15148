#include "storage/lmdb/damage.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <csignal>
#include <cstring>
#include <ctime>
#include <dirent.h>
#include <fcntl.h>
#include <fstream>
#include <linux/close_range.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace signet::storage {
namespace {

constexpr const char* note_name = "damaged";
constexpr std::size_t notes_max = 64;
constexpr int exit_not_begun = 71;

/// How this process was started, as execve wants it.
struct start {
  std::vector<std::string> text;
  std::vector<char*> arguments, environment;
};
start& how_started() {
  static start one;
  return one;
}
// Made beforehand: a signal handler may not allocate.
std::array<char, 4096> note_path{};
std::atomic<bool> prepared{false}, noted{false};

void append_note(const char* what, std::size_t size) {
  const int fd = ::open(note_path.data(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (fd < 0)
    return;
  // In one piece, so that two threads do not mix their lines: seconds, a space, what.
  std::array<char, 1024> line;
  std::size_t end = 10;
  auto seconds = static_cast<std::uint64_t>(::time(nullptr));
  for (std::size_t i = end; i > 0; --i, seconds /= 10)
    line[i - 1] = static_cast<char>('0' + seconds % 10);
  line[end++] = ' ';
  for (std::size_t i = 0; i < size && end + 1 < line.size(); ++i)
    line[end++] = static_cast<unsigned char>(what[i]) < 0x20 ? ' ' : what[i];
  line[end++] = '\n';
  if (::write(fd, line.data(), end) == static_cast<ssize_t>(end))
    noted = true;
  ::close(fd);
}

[[noreturn]] void stand_still(int /*signal*/) {
  for (;;)
    ::pause();
}

/// While one thread is in execve, Linux refuses new threads to the others, and what they make of that may end the
/// process first. Of several who call this, one returns.
void halt_other_threads() {
  static std::atomic<bool> taken{false};
  if (taken.exchange(true))
    stand_still(0);
  (void)::signal(SIGRTMIN, stand_still);
  const int threads = ::open("/proc/self/task", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  alignas(dirent64) std::array<char, 4096> listed;
  for (ssize_t size = 0; (size = ::getdents64(threads, listed.data(), listed.size() - sizeof(dirent64))) > 0;)
    for (ssize_t at = 0; at < size;) {
      const auto* each = reinterpret_cast<const dirent64*>(listed.data() + at);
      at += each->d_reclen;
      pid_t thread = 0;
      std::from_chars(each->d_name, each->d_name + std::strlen(each->d_name), thread);
      if (thread > 0 && thread != ::gettid())
        ::tgkill(::getpid(), thread, SIGRTMIN);
    }
}

} // namespace

void remember_start(int argc, char** argv) {
  auto& how = how_started();
  how = {};
  for (int i = 0; i < argc; ++i)
    how.text.emplace_back(argv[i]);
  const auto arguments = how.text.size();
  for (char** each = environ; *each != nullptr; ++each)
    how.text.emplace_back(*each);
  for (std::size_t i = 0; i < how.text.size(); ++i)
    (i < arguments ? how.arguments : how.environment).push_back(how.text[i].data());
  how.arguments.push_back(nullptr);
  how.environment.push_back(nullptr);
}

void rebuild_on_damage(const std::filesystem::path& data_directory) {
  const auto path = std::filesystem::absolute(data_directory / note_name).string();
  if (how_started().arguments.size() < 2 || path.size() >= note_path.size())
    return;
  note_path[path.copy(note_path.data(), note_path.size() - 1)] = '\0';
  prepared = true;
}

bool is_damage(ec code) { return code == ec::corrupt; }

void note_damage(const storage_failure& why) {
  const auto& what = why.why().context;
  if (prepared && is_damage(why.code()))
    append_note(what.data(), std::min(what.size(), what.find(". Next: "))); // this process does it
}

bool will_restart() { return prepared && noted; }

void rebuild_store() {
  if (prepared) {
    halt_other_threads();
    sigset_t faults;
    ::sigemptyset(&faults);
    for (const int each : {SIGBUS, SIGSEGV, SIGABRT})
      ::sigaddset(&faults, each);
    ::sigprocmask(SIG_UNBLOCK, &faults, nullptr); // a handler may be running
    ::syscall(SYS_close_range, 3U, ~0U, CLOSE_RANGE_CLOEXEC);
    ::execve("/proc/self/exe", how_started().arguments.data(), how_started().environment.data());
    ::_exit(exit_not_begun);
  }
}

void leave_process(int code) {
  if (noted)
    rebuild_store();
  ::_exit(code);
}

void leave_damaged(const char* what, int code) {
  if (prepared)
    append_note(what, std::strlen(what));
  leave_process(code);
}

std::vector<damage_note> find_damage(const std::filesystem::path& data_directory) {
  std::ifstream in(data_directory / note_name);
  std::vector<damage_note> out;
  for (std::string line; std::getline(in, line);) {
    const auto space = line.find(' ');
    std::uint64_t seconds = 0;
    if (space == std::string::npos || std::from_chars(line.data(), line.data() + space, seconds).ec != std::errc{})
      continue;
    out.push_back({seconds, line.substr(space + 1)});
    if (out.size() > notes_max)
      out.erase(out.begin());
  }
  return out;
}

void forget_damage(const std::filesystem::path& data_directory) {
  std::error_code ignored;
  std::filesystem::remove(data_directory / note_name, ignored);
}

} // namespace signet::storage
