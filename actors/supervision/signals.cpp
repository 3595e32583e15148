#include "actors/supervision/signals.hpp"

#include <csignal>

#include <unistd.h>

namespace signet {
namespace {

sigset_t node_signals() {
  sigset_t out;
  sigemptyset(&out);
  for (const int each : {SIGTERM, SIGINT, SIGHUP})
    sigaddset(&out, each);
  return out;
}

} // namespace

void block_stop_signals() {
  const auto signals = node_signals();
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  ::signal(SIGPIPE, SIG_IGN);
}

int wait_for_stop_signal(const std::function<void()>& reload) {
  const auto signals = node_signals();
  const auto on_terminal = ::isatty(STDERR_FILENO);
  int got = 0;
  while (sigwait(&signals, &got) == 0 && got == SIGHUP && ::isatty(STDERR_FILENO) == on_terminal)
    reload();
  return got;
}

} // namespace signet
