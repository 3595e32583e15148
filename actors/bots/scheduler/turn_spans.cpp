#include "actors/bots/scheduler/turn_spans.hpp"

#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/client_requests.hpp"
#include "messages/entries/actor_request.hpp"
#include "messages/envelope/labels.hpp"

namespace signet {
namespace {

/// A turn that is repeated after a failover gets the same id. No key enters it, because spans are exported.
span_id make_span_id(const permalink& bot, const trace_context& parent, const bot_turn& turn) {
  const auto& cause = turn.cause;
  const auto hashed =
      hash(label::actor, {big_endian(turn.number), big_endian(std::uint64_t{turn.attempt} << 16U | cause.mail.item),
                          big_endian(value(cause.mail.index)), bot.view(), parent.origin.view(), parent.span.view()});
  return span_id::from(hashed.view().first(span_id::size)).value();
}

turn_span& add_span(const scheduler_context& context, trace_context parent, bot_turn& turn) {
  auto& span = turn.span.emplace();
  span.parent = parent.span;
  parent.span = make_span_id(context.standing.id, parent, turn);
  span.context = parent;
  span.started = span.ended = span.invocation_started = context.now.wall;
  span.invocation = turn.number;
  return span;
}

void add_to_invocation(turn_span& span, const storage::invocation_phase& phase) {
  if (phase.id == 0)
    return;
  span.invocation = phase.id;
  span.invocation_started = phase.started;
}

trace_context trace_of_cause(const conversation_queue& queue, const turn_in_progress& what) {
  const auto& content = what.inputs->content;
  const auto& cause = what.turn.cause;
  if (const auto* message = std::get_if<bots::message_arrived>(&content.what)) {
    auto out = find_traceparent(*message).value_or(trace_context{});
    out.origin = message->link;
    return out;
  }
  if (cause.what == bot_cause::kind::timer && !what.turn.marks.resumes)
    return find_timer_origin(cause.timer, cause.due, queue.rows_of(what.turn.user)).value_or(timer_origin{}).trace;
  return content.trace;
}

/// It is closed if the turn begins an invocation.
storage::invocation_phase find_phase(const loaded_conversation& where, const turn_in_progress& what) {
  const auto& [turn, status] = std::tie(what.turn, where.party.status);
  const bool ends_call_without_journal = where.party.awaited && where.party.deadline().is<timers::program_deadline>();
  if (status.turn.is_open() && turn.attempt > 1)
    return status.turn;
  if (turn.cause.letter != 0)
    return what.inputs->content.letter;
  return turn.marks.resumes || ends_call_without_journal ? status.wait : storage::invocation_phase{};
}

std::string tracestate_in(const bots::turn_cause& cause) {
  const auto* mail = std::get_if<bots::actor_mail>(&cause);
  const auto found = mail != nullptr ? mail->headers.find(tracestate_header) : bots::text_map::const_iterator{};
  return mail != nullptr && found != mail->headers.end() ? found->second : "";
}

} // namespace

std::string find_tracestate(const trace_context& trace, std::uint64_t invocation, const row_scan& rows) {
  const auto first = trace.external.is_zero() ? std::nullopt : find_journal_entry(invocation, 0, rows);
  const auto* request = first ? std::get_if<bots::turn_request>(&first->request) : nullptr;
  return request != nullptr ? tracestate_in(request->cause) : "";
}

std::string find_tracestate(const conversation_queue& queue, const turn_in_progress& what) {
  const auto& [turn, inputs] = std::tie(what.turn, *what.inputs);
  return turn.marks.resumes ? find_tracestate(turn.trace_of_children(), inputs.invocation->id, queue.rows_of(turn.user))
                            : tracestate_in(inputs.content.what);
}

void begin_span(const scheduler_context& context, const conversation_queue& queue, const loaded_conversation& where,
                turn_in_progress& what) {
  auto& turn = what.turn;
  const auto phase = find_phase(where, what);
  auto cause = trace_of_cause(queue, what);
  const bool is_first = phase.trace.origin.is_zero();
  const bool is_root = is_first && (cause.origin.is_zero() || turn.cause.what == bot_cause::kind::message);
  const auto& begun = where.party.status.turn;
  if (is_first && cause.origin.is_zero())
    cause.origin = begun.trace.origin.is_zero() ? hash_link(label::actor, turn.seed.view()) : begun.trace.origin;
  auto& span = add_span(context, is_first ? cause : phase.trace, turn);
  span.is_first = is_first;
  span.is_root = is_root;
  if (cause.origin != span.context.origin)
    span.joined = cause;
  add_to_invocation(span, begun.is_open() ? begun : phase);
}

void begin_step_span(const scheduler_context& context, const loaded_conversation& where, wall_ms started,
                     bot_turn& turn) {
  const auto& wait = where.party.status.wait;
  auto& span = add_span(context, wait.trace, turn);
  add_to_invocation(span, wait);
  span.what = turn_span::role::step;
  span.started = started;
}

void end_span(const scheduler_context& context, bot_turn& turn) {
  if (!turn.span)
    return;
  auto& span = *turn.span;
  span.ended = std::max(span.started, context.now.wall);
  if (span.what == turn_span::role::handler && turn.seed == seed_without_handler)
    span.what = turn_span::role::internal;
  if (span.is_root && span.what >= turn_span::role::response) // it would be a trace without a handler
    turn.span.reset();
}

invocation_state wait_after(const bots::turn_result& result) {
  using enum invocation_state;
  const bool calls = std::ranges::count(result.mail, bots::mail_kind::call, &bots::actor_mail::kind) > 0;
  const auto& update = result.journal;
  if (!update)
    return calls ? calling : none;
  if (update->what != bots::journal_update::kind::suspend || update->continues)
    return none;
  if (!update->steps.empty())
    return running;
  if (calls)
    return calling;
  return update->blocks && update->signals.empty() ? sleeping : waiting;
}

/// The answer to a question is not given up unless it has failed; the cancellation behind it ends the dialogue.
bool is_killed(const loaded_conversation& where, const bot_turn& turn) {
  return turn.span && turn.span->invocation == where.party.status.killed &&
         (where.is_bound() || where.party.awaited || turn.cause.timer.is<timers::cancellation>());
}

} // namespace signet
