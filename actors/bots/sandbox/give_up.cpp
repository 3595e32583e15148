#include "actors/bots/sandbox/give_up.hpp"

#include <cstring>
#include <string>
#include <unistd.h>

namespace signet {

void give_up(std::string_view what, int error) {
  const auto line = "sandbox: " + std::string{what} + ": " + std::strerror(error) + "\n";
  [[maybe_unused]] auto written = ::write(STDERR_FILENO, line.data(), line.size());
  ::_exit(sandbox_failed);
}

} // namespace signet
