#pragma once
// Reports that a handler has exceeded a limit of its turn.

#include "signet/context.hpp"

#include <string>

namespace signet::bots {

/// Another attempt would exceed the limit again, so a turn that does not catch this gets none.
class limit_exceeded : public error {
public:
  limit_exceeded(const std::string& sentence, const std::string& trace) : error{sentence}, trace_{trace} {}
  const char* trace() const { return trace_.what(); }

private:
  std::runtime_error trace_; // a string that can be copied without throwing
};

/// Adds the remedy to a sentence of find_excess.
std::string with_remedy(const std::string& excess);
/// Throws limit_exceeded with that, and with the caller's stack.
[[noreturn]] void throw_excess(const std::string& excess);
/// The same, if `part` alone breaks a limit.
void need_within_limits(const turn_result& part);

} // namespace signet::bots
