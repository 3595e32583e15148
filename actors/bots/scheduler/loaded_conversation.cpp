#include "actors/bots/scheduler/loaded_conversation.hpp"

#include "messages/entries/actor_request.hpp"
#include "storage/views/bots.hpp"

#include <algorithm>

namespace signet {

bool changes_timer(const bot_turn& turn, const bot_cause& cause) {
  return is_timer(cause) && std::ranges::count(turn.timers, cause.timer, &bot_timer::name) > 0;
}

bool loaded_conversation::ends_call(const bot_cause& cause) const {
  return cause.letter == 0 && (cause.mail.answers || (party.awaited && (cause.timer == party.deadline() ||
                                                                        cause.timer.is<timers::cancellation>())));
}

/// The retry of one dead letter may wait for a call while another one has stopped the conversation.
bool loaded_conversation::takes_answers() const {
  using enum storage::conversation_status;
  return ahead.status == running || (ahead.status == stopped && party.awaited);
}

bool loaded_conversation::has_task_of_operator() const {
  if (tasks.empty() || party.awaited)
    return false;
  const auto& next = tasks.front();
  return next.letter != 0 ? ahead.status == storage::conversation_status::stopped : next.timer.is_operator_call();
}

bool loaded_conversation::may_run(const scheduler_context& context) const {
  if (!state.may_start(context.now.steady) || (tasks.empty() && !resumption) || context.standing.row.paused)
    return false;
  if (has_unwritten_signal && !is_bound() && !resumption && tasks.front().timer.is<timers::wait_deadline>())
    return false;
  if (has_unwritten_letter && !is_bound() && !resumption &&
      (tasks.front().mail.answers || tasks.front().timer.is<timers::cancellation>()))
    return false;
  if (takes_answers())
    return !party.awaited || is_bound() || resumption || ends_call(tasks.front());
  return has_task_of_operator();
}

void loaded_conversation::follow_turn(const scheduler_context& context, const bot_turn& turn) {
  const bool was_stopped = ahead.letter != 0;
  storage::move_on(ahead, turn);
  follow_calls(context, turn);
  storage::follow_status(party.status, party.work, turn);
  if (!turn.is_checkpoint())
    isolation = std::min(isolation, isolation_level::isolated);
  ++unwritten;
  resumption.reset();
  if (!turn.is_final())
    return;
  remove_tasks_of(turn);
  has_unwritten_letter = has_unwritten_letter || turn.what == bot_turn::outcome::set_aside;
  const auto is_used_callback = [](const bot_timer& each) {
    return value(each.due) == 0 && each.name.is<timers::callback_expiry>();
  };
  has_unwritten_signal = has_unwritten_signal || std::ranges::any_of(turn.timers, is_used_callback);
  cursors.presence_done = std::max(cursors.presence_done, turn.cause.change);
  cursors.message = std::max(cursors.message, ahead.handled);
  cursors.may_have_inputs = cursors.may_have_inputs || (was_stopped && ahead.letter == 0);
  retries = {};
  if (turn.state)
    memory = turn.state;
}

void loaded_conversation::remove_tasks_of(const bot_turn& turn) {
  if (const auto task = std::ranges::find(tasks, turn.cause); task != tasks.end()) {
    tasks.erase(task);
    if (is_timer(turn.cause))
      timers.erase(turn.cause.timer);
  }
  if (cursors.has_taken_signals) // a signal to which the actor was bound may also have been read in its order
    std::erase(tasks, turn.cause);
  std::size_t replaced = 0;
  for (const auto& timer : turn.timers)
    replaced += timers.erase(timer.name);
  if (replaced > 0)
    std::erase_if(tasks, [&](const bot_cause& each) { return changes_timer(turn, each); });
  assert(timers.size() <= tasks.size());
}

void loaded_conversation::follow_calls(const scheduler_context& context, const bot_turn& turn) {
  const auto& cause = turn.cause;
  const bool is_end_of_call = ends_call(cause);
  storage::follow_turn(party.work, turn, context.reads.invocation_of(turn.user, cause.letter));
  if (!turn.is_final())
    return;
  if (is_end_of_call && cause.mail.answers) {
    cursors.answer_done = cause.mail;
    cursors.answer = std::max(cursors.answer, cause.mail);
  } else if (is_end_of_call && !cause.timer.is<timers::cancellation>()) {
    party.awaited.reset();
  } else if (party.awaited) {
    cursors.has_taken_signals = cursors.has_taken_signals || cause.what == bot_cause::kind::mail;
  } else if (cause.letter == 0) {
    cursors.mail = std::max(cursors.mail, cause.mail);
  }
  for (const auto& timer : turn.timers) {
    if (!timer.name.is<timers::wait_deadline, timers::program_deadline>())
      continue;
    if (value(timer.due) == 0)
      party.awaited.reset();
    else if (timer.name.is<timers::wait_deadline>() || storage::makes_call(turn))
      party.awaited = decode_wait(timer.due, timer.payload);
  }
}

void loaded_conversation::follow_orders(const bot_party& in_store) {
  const auto& stored = in_store.work;
  auto& work = party.work;
  for (auto* ours : {&work.suspended, &work.parked})
    for (const auto& theirs : {stored.suspended, stored.parked})
      if (*ours && theirs && theirs->id == (*ours)->id && theirs->moved) {
        (*ours)->release = theirs->release;
        (*ours)->moved = true;
      }
  if (work.begun && stored.begun && stored.begun->turn == work.begun->turn)
    work.begun = stored.begun;
  auto& status = party.status;
  // Stored data: waits and failing turns that were open when a log of 0.3.0 or earlier was raised to level 4.
  if (work.suspended && !status.wait.is_open())
    status.wait = in_store.status.wait;
  if (is_bound() && !status.turn.is_open())
    status.turn = in_store.status.turn;
  const auto killed = in_store.status.killed;
  if (std::exchange(status.killed, killed) != killed && killed != 0 && killed == status.turn.id && state.is_running())
    state.end_run();
  if (ahead.cause == bot_cause{}) { // its dead letter was dropped
    work.begun.reset();
    storage::close_turn_phase(status);
  }
}

} // namespace signet
