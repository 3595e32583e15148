#pragma once
// Gives each turn its place in a trace. See turn_span.

#include "actors/bots/scheduler/conversation_queue.hpp"

namespace signet {

/// Call it after load_inputs.
void begin_span(const scheduler_context& context, const conversation_queue& queue, const loaded_conversation& where,
                turn_in_progress& what);
/// For an attempt of a step of the suspended invocation.
void begin_step_span(const scheduler_context& context, const loaded_conversation& where, wall_ms started,
                     bot_turn& turn);
void end_span(const scheduler_context& context, bot_turn& turn);
/// The state of an invocation after this result; none: it does not begin a wait.
invocation_state wait_after(const bots::turn_result& result);
/// Whether this turn must end its invocation instead of running the handler.
bool is_killed(const loaded_conversation& where, const bot_turn& turn);

/// What a client has sent beside the traceparent. Mail carries it, so the first cause of an invocation has it.
std::string find_tracestate(const trace_context& trace, std::uint64_t invocation, const row_scan& rows);
std::string find_tracestate(const conversation_queue& queue, const turn_in_progress& what);

} // namespace signet
