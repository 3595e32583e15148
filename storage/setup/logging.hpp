#pragma once
// The operational log of a node, from its first line to its last.

#include <string>

namespace signet {

/// Structured lines on stderr: text or JSON, same keys everywhere.
void start_logging(const std::string& level, const std::string& format);

/// Logs the reason and what to do next, then exits. 70: a defect, 71: the disk, 72: fenced. If damage was recorded, the
/// process restarts instead.
[[noreturn]] void stop_process(int code, const std::string& why);
[[noreturn]] inline void fail_stop(const std::string& why) { stop_process(71, why); }

} // namespace signet
