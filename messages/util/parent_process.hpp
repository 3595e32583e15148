#pragma once
// Lets a node start a command that must not outlive it, even if the node is killed.

#include <csignal>
#include <cstdlib>
#include <string>
#include <sys/prctl.h>
#include <unistd.h>

namespace signet {

/// The parent sets it to its process id. The thread that starts the command must last as long as the parent.
inline constexpr const char* parent_variable = "_SIGNET_PARENT";

/// Call it before any other thread exists.
inline void end_with_parent_if_asked() {
  const char* const parent = std::getenv(parent_variable);
  if (parent == nullptr)
    return;
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (std::to_string(::getppid()) != parent)
    std::_Exit(EXIT_FAILURE);
  ::unsetenv(parent_variable);
}

} // namespace signet
