#pragma once
// Where in a bot's code something was called, in the form that addr2line takes.

#include <cstdint>
#include <span>
#include <string>

namespace signet::bots {

/// Innermost first, beginning with the frame that returns to `from`. Shared libraries are skipped. It does not
/// allocate.
void find_callers(const void* from, std::span<std::uintptr_t> into);
/// The command that shows the lines of these callers, of which 0 is none.
std::string command_for_lines(std::span<const std::uintptr_t> callers);
/// The trace of a failure at the call that returns to `from`.
std::string trace_of_call(const void* from);

} // namespace signet::bots
