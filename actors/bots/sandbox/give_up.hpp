#pragma once

#include <string_view>

namespace signet {

/// Exit code of a process that could not become its program; a line on standard error says why.
inline constexpr int sandbox_failed = 126;

/// Ends the launcher, so that a program never runs in a partial sandbox. `error` is an errno value.
[[noreturn]] void give_up(std::string_view what, int error);

} // namespace signet
