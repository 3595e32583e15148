#pragma once
// How the command line prints invocations.

#include "messages/admin/bots.hpp"

namespace signet::cli {

/// "250 ms", "3.2 s", "12 min"
std::string elapsed_text(std::uint64_t from_ms, std::uint64_t to_ms);
/// One line, with the source line if that is known.
std::string failure_text(const admin::invocations::failure& what);
bool is_finished_state(std::string_view state);
void print_invocation_table(const admin::invocations::page& page);
void print_invocation(const admin::invocations::details& what);
void print_contents(const admin::invocations::invocation_contents& what);

} // namespace signet::cli
