#pragma once
// Reads the turns of a trace from the log, and describes each of them without its contents.

#include "actors/tracing/trace_search.hpp"
#include "messages/entries/entries.hpp"

namespace signet {

struct traced_turn {
  permalink bot, user;
  turn_span span;
  admin::invocations::trace_row row;
  std::vector<admin::invocations::trace_row> results{}; ///< its effects and replies, and mail that no turn has taken
  bool is_open = false;                                 ///< its invocation had not ended after it
};
struct traced_turns {
  std::vector<traced_turn> all; ///< in the order of the log
  bool is_truncated = false;
};
traced_turns read_traced_turns(const storage::read_txn& txn, const trace_filter& filter,
                               const admin::invocations::trace_search& found);

/// What it means that this timer causes a turn.
std::string label_of_timer(const timer_name& timer);
/// Whether a turn with the role of a step records a failure of that step.
bool has_step_failed(const bot_turn& turn);
/// A turn that continues a step has two spans: that of the step, and that of its handler.
std::pair<bot_turn, bot_turn> split_for_traces(const bot_turn& continued);

} // namespace signet
