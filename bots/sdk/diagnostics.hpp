#pragma once
// Attributes what a handler prints to its actor, and suppresses what an earlier run has printed.

#include "context_parts.hpp"

namespace signet::bots {

/// Whether keys and the messages of exceptions may be shown.
bool is_verbose(const turn_request& request);
/// The trace for that exception, which is empty in production.
std::string trace_of_failure(const turn_request& request, const std::exception_ptr& failure);

/// While it exists, what this thread prints belongs to that handler, or to one of its steps.
class print_scope {
public:
  explicit print_scope(const context::parts& turn);
  print_scope(const print_scope&) = delete;
  print_scope& operator=(const print_scope&) = delete;
  ~print_scope();

  /// What is to be printed instead.
  static std::string filter(std::string_view text);

private:
  bool is_repeated();

  const context::parts& turn_;
  std::string prefix_;
  std::size_t writes_ = 0;
  bool is_at_line_start_ = true;
};

} // namespace signet::bots
