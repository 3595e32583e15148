#pragma once
// The limits of a bot's process. docs/reference/bot-limits.md lists them.

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace signet {

/// Node.js opens all modules that a file imports at the same time.
inline constexpr std::uint64_t bot_open_files_max = 4'096;
/// The kernel enforces it for all processes of a bot together if they have their own user. The node also checks it for
/// each process.
inline constexpr std::uint64_t bot_threads_max = 1'024;
/// The time that a program has to print its manifest, or to read its first request.
inline constexpr std::chrono::seconds bot_start_limit{60};

/// bot_open_files_max, or less if this process itself may not open as many.
std::uint64_t bot_open_files_limit();

std::string explain_open_files_limit();
/// The kernel reports an exceeded limit only to the program, as an errno. If `text`, an error or a log line of the
/// program, reads like such a failure, this returns a clause that names the limit. Otherwise it is empty. Programs have
/// no other way to say this, so the result can be wrong, and must not decide the outcome of a turn.
std::string explain_limit(std::string_view text, std::uint32_t memory_mib);

} // namespace signet
