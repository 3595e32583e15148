// Runs a program so that each of its flushes takes longer, as on a slower disk.
//
//   slow_flushes MICROSECONDS COUNT_FILE PROGRAM [ARGUMENT...]
//
// A flush is a system call that syncs, or a write to a file that was opened with O_DSYNC or O_SYNC. A seccomp filter
// suspends the calling thread, and a supervising process lets the call proceed after the delay. Unlike a preloaded
// library, this also reaches Go programs. PROGRAM keeps the process id. COUNT_FILE grows by one byte for each flush.
//
// A filter sees only the number of a descriptor, and suspending every write would slow the others too. The supervisor
// therefore opens synchronous files on the program's behalf, and gives them numbers from a reserved range.
#include "messages/util/descriptor.hpp"

#include <fcntl.h>
#include <linux/openat2.h>
#include <poll.h>
#include <seccomp.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <array>
#include <chrono>
#include <climits>
#include <csignal>
#include <deque>
#include <filesystem>
#include <iostream>
#include <memory>
#include <string>
#include <system_error>

namespace {

using signet::descriptor;
using steady = std::chrono::steady_clock;
namespace fs = std::filesystem;

// The range is aligned, so that the filter can test it with one mask. comparison/slow_flushes.py checks it.
constexpr unsigned reserved_first = 960, reserved_count = 64;

template <class Result>
Result checked(Result result, const std::string& action) {
  if (result < 0)
    throw std::system_error{errno, std::generic_category(), "cannot " + action};
  return result;
}

void require(int seccomp_result) {
  if (seccomp_result < 0)
    throw std::system_error{-seccomp_result, std::generic_category(), "cannot install the seccomp filter"};
}

/// Returns the descriptor on which the suspended calls are announced.
descriptor install_filter() {
  const std::unique_ptr<void, void (*)(void*)> filter{seccomp_init(SCMP_ACT_ALLOW), seccomp_release};
  for (const int call : {SCMP_SYS(fsync), SCMP_SYS(fdatasync), SCMP_SYS(msync), SCMP_SYS(syncfs), SCMP_SYS(sync)})
    require(seccomp_rule_add(filter.get(), SCMP_ACT_NOTIFY, call, 0));
  const scmp_arg_cmp is_reserved{0, SCMP_CMP_MASKED_EQ, ~(reserved_count - 1), reserved_first};
  for (const int call : {SCMP_SYS(write), SCMP_SYS(writev), SCMP_SYS(pwrite64), SCMP_SYS(pwritev), SCMP_SYS(pwritev2)})
    require(seccomp_rule_add(filter.get(), SCMP_ACT_NOTIFY, call, 1, is_reserved));
  const scmp_arg_cmp is_synchronous{2, SCMP_CMP_MASKED_EQ, O_DSYNC, O_DSYNC}; // O_SYNC includes this bit.
  require(seccomp_rule_add(filter.get(), SCMP_ACT_NOTIFY, SCMP_SYS(openat), 1, is_synchronous));
  require(seccomp_load(filter.get()));
  return descriptor{seccomp_notify_fd(filter.get())};
}

/// The file that a suspended `openat` names, as a path that is valid in this process.
fs::path requested_path(const fs::path& caller, const seccomp_data& call) {
  const descriptor memory{checked(::open((caller / "mem").c_str(), O_RDONLY), "open the program's memory")};
  std::array<char, PATH_MAX + 1> path{};
  checked(::pread(memory.get(), path.data(), PATH_MAX, static_cast<off_t>(call.args[1])), "read a path");
  const auto directory = static_cast<int>(call.args[0]);
  return (directory == AT_FDCWD ? caller / "cwd" : caller / "fd" / std::to_string(directory)) / path.data();
}

unsigned free_reserved_number(const fs::path& caller) {
  for (auto number = reserved_first; number < reserved_first + reserved_count; ++number)
    if (!fs::is_symlink(caller / "fd" / std::to_string(number)))
      return number;
  throw std::runtime_error{"the program has too many synchronous files open"};
}

class supervisor {
public:
  supervisor(descriptor calls, descriptor count_file, std::chrono::microseconds delay)
      : calls_{std::move(calls)}, count_file_{std::move(count_file)}, delay_{delay} {}

  [[noreturn]] void run() {
    for (;;) {
      if (wait_for_call())
        take_call();
      for (; !delayed_.empty() && delayed_.front().due <= steady::now(); delayed_.pop_front())
        respond({.id = delayed_.front().id, .val = 0, .error = 0, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE});
    }
  }

private:
  struct delayed_call {
    std::uint64_t id;
    steady::time_point due;
  };

  /// Returns false if the oldest delay ends first.
  bool wait_for_call() const {
    constexpr std::int64_t second = 1'000'000'000;
    const auto left =
        delayed_.empty() ? second : std::max<std::int64_t>(0, (delayed_.front().due - steady::now()).count());
    const timespec timeout{left / second, left % second};
    pollfd request{calls_.get(), POLLIN, 0};
    return checked(::ppoll(&request, 1, &timeout, nullptr), "wait for a call") > 0;
  }

  void take_call() {
    seccomp_notif call{};
    if (!exchange(SECCOMP_IOCTL_NOTIF_RECV, &call))
      return;
    if (call.data.nr == SYS_openat)
      return open_for(call);
    delayed_.push_back({call.id, steady::now() + delay_});
    checked(::write(count_file_.get(), ".", 1), "count a flush");
  }

  void open_for(const seccomp_notif& call) const {
    const auto caller = fs::path{"/proc"} / std::to_string(call.pid);
    const auto path = requested_path(caller, call.data);
    const auto flags = static_cast<unsigned>(call.data.args[2]);
    // This process has inherited the filter, which would suspend its own `openat`.
    const open_how how{.flags = flags, .mode = (flags & O_CREAT) != 0 ? call.data.args[3] & ALLPERMS : 0, .resolve = 0};
    const descriptor file{static_cast<int>(::syscall(SYS_openat2, AT_FDCWD, path.c_str(), &how, sizeof how))};
    if (!file)
      return respond({.id = call.id, .val = 0, .error = -errno, .flags = 0});
    seccomp_notif_addfd result{.id = call.id,
                               .flags = SECCOMP_ADDFD_FLAG_SETFD | SECCOMP_ADDFD_FLAG_SEND,
                               .srcfd = static_cast<unsigned>(file.get()),
                               .newfd = free_reserved_number(caller),
                               .newfd_flags = flags & O_CLOEXEC};
    exchange(SECCOMP_IOCTL_NOTIF_ADDFD, &result);
  }

  void respond(seccomp_notif_resp response) const { exchange(SECCOMP_IOCTL_NOTIF_SEND, &response); }

  /// Returns false if a signal has interrupted the call. The program then repeats it.
  bool exchange(unsigned long request, void* argument) const {
    const int result = ::ioctl(calls_.get(), request, argument);
    if (result < 0 && (errno == ENOENT || errno == ESRCH))
      return false;
    checked(result, "handle a suspended call");
    return true;
  }

  descriptor calls_, count_file_;
  std::chrono::microseconds delay_;
  std::deque<delayed_call> delayed_;
};

} // namespace

int main(int argc, char** argv) try {
  if (argc < 4)
    throw std::runtime_error{"expected the arguments MICROSECONDS COUNT_FILE PROGRAM [ARGUMENT...]"};
  const std::chrono::microseconds delay{std::stol(argv[1])};
  descriptor count_file{checked(::open(argv[2], O_WRONLY | O_APPEND | O_CLOEXEC), std::string{"open "} + argv[2])};
  auto calls = install_filter();
  const pid_t program = ::getpid();
  const pid_t supervising = checked(::fork(), "start the supervisor");
  if (supervising == 0) {
    checked(::prctl(PR_SET_PDEATHSIG, SIGKILL), "tie the supervisor to the program");
    checked(::prctl(PR_SET_TIMERSLACK, 1), "make the timers exact");
    if (::getppid() != program)
      return 0;
    supervisor{std::move(calls), std::move(count_file), delay}.run();
  }
  // With Yama, a child needs this to read its parent's memory. Without Yama, the call fails and is not needed.
  ::prctl(PR_SET_PTRACER, supervising);
  return checked(::execvp(argv[3], argv + 3), std::string{"run "} + argv[3]);
} catch (const std::exception& problem) {
  std::cerr << "slow_flushes: " << problem.what() << "\n";
  return 1;
}
