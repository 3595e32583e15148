#include "actors/bots/scheduler/turn_inputs.hpp"

#include "actors/bots/records/delayed_tells.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/cancellations.hpp"
#include "messages/util/hooks.hpp"

namespace signet {
namespace {

/// The invocation whose journal this cause might resume.
std::optional<storage::invocation_row> find_resumable(const bot_party& party, const bot_cause& cause,
                                                      const std::optional<storage::invocation_row>& retried) {
  if (cause.timer.is<timers::cancellation>() ||
      cause.timer.is<timers::question_timeout>()) { // the payload of the timer says whether it fits
    const auto& candidate = retried && retried->steps > 0 ? retried : party.work.suspended;
    return candidate && candidate->steps > 0 ? candidate : std::nullopt;
  }
  const bool ends_call = interrupts_wait(cause) || cause.timer.is<timers::wait_deadline>();
  const auto& candidate = ends_call && cause.letter != 0 ? retried : party.work.suspended;
  const bool fits =
      candidate && candidate->steps > 0 && (candidate->calls ? ends_call : cause.what == bot_cause::kind::message);
  return fits ? candidate : std::nullopt;
}

/// Only the summary, if the cache has one.
journal find_journal(scheduler_context& context, const conversation_queue& queue, const bot_turn& turn,
                     const storage::invocation_row& invocation) {
  const auto* cached = queue.cache().find(turn.user, invocation.id);
  // An erasure ends a wait with a cancellation, and may not have been reported yet.
  const bool is_current = cached != nullptr && cached->summary.length() == invocation.steps &&
                          !turn.cause.timer.is<timers::cancellation>() &&
                          (cached->summary.about.is_zero() || !context.reads.is_erased(cached->summary.about));
  return is_current ? cached->summary : load_journal(queue.owner_of(turn.user), invocation, queue.rows_of(turn.user));
}

/// Gives a signal or the outcome of a step the form of an answer.
void present_as_answer(const conversation_queue& queue, const bot_turn& turn, bool owes_receipt, turn_inputs& inputs) {
  auto* mail = std::get_if<bots::actor_mail>(&inputs.content.what);
  if (turn.cause.timer.is<timers::step_outcome>()) {
    *mail = find_step_outcome(turn.cause.timer, queue.rows_of(turn.user)); // it may not be in the store yet
    mail->call = inputs.journal.last_number;
  } else if (is_tell_or_call(turn.cause) && value(mail->due) == 0) {
    if (mail->kind == bots::mail_kind::call && owes_receipt)
      inputs.receipt = bots::receipt_of_signal(*mail);
    *mail = bots::as_signal(std::move(*mail), inputs.journal.last_number);
  }
}

/// For a dead letter that an operator cancels. A call that it has taken as a signal is refused.
void present_as_cancellation(turn_inputs& inputs) {
  if (const auto* signal = std::get_if<bots::actor_mail>(&inputs.content.what);
      signal != nullptr && signal->kind == bots::mail_kind::call)
    inputs.receipt = bots::refusal_of(*signal, bots::cancelled_sentence);
  inputs.content.what.emplace<bots::actor_mail>(bots::cancellation()).call = inputs.retried.value().id;
}

/// Whether the cause is a cancellation that applies to the invocation in `inputs`.
bool is_cancelled(const turn_inputs& inputs, const bot_cause& cause) {
  const auto* mail = std::get_if<bots::actor_mail>(&inputs.content.what);
  if (mail == nullptr || !mail->cancels || !inputs.invocation)
    return false;
  if (cause.timer.is<timers::cancellation>())
    return mail->call == inputs.invocation->id;
  return cause.letter != 0 || (inputs.journal.origin && cancels(*mail, cause.mail, *inputs.journal.origin));
}

/// Whether the cause is the timeout of the question at which the invocation in `inputs` waits.
bool is_timeout_of_question(const turn_inputs& inputs, const bot_cause& cause) {
  return cause.timer.is<timers::question_timeout>() && !inputs.journal.steps.empty() &&
         inputs.journal.last_number == number_in(std::get<bots::timer_fired>(inputs.content.what).payload);
}

struct pin {
  log_index release{};
  bool moved = false;
};

std::optional<pin> find_pin(const bot_party& party, const bot_turn& turn) {
  const auto& [suspended, begun, parked] = party.work;
  if (begun)
    return pin{begun->release, begun->moved};
  // A conversation that calls handles nothing but the end of the call.
  if (turn.cause.letter == 0 && suspended && suspended->pinned && (turn.marks.resumes || party.awaited))
    return pin{suspended->release, suspended->moved};
  return std::nullopt;
}

/// Whether the retry of a dead letter runs on another release than its recorded calls have.
bool is_retried_elsewhere(const turn_inputs& inputs, const bot_turn& turn) {
  const auto is_elsewhere = [&](const storage::invocation_row& row) {
    return row.moved || row.release != turn.release;
  };
  return !inputs.retried || is_elsewhere(*inputs.retried) || (turn.marks.resumes && is_elsewhere(*inputs.invocation));
}

/// The person whose erasure ends this turn. A turn that continues after an erasure must keep its results.
permalink person_of_turn(const bot_party& party, const turn_in_progress& what) {
  if (party.actor.empty())
    return what.turn.user;
  const bool resumes = what.turn.marks.resumes;
  if (resumes && !what.inputs->journal.about.is_zero())
    return what.inputs->journal.about;
  const auto* mail = std::get_if<bots::actor_mail>(&what.inputs->content.what);
  const bool needs_content =
      mail != nullptr && (!mail->answers() || (resumes && mail->kind == bots::mail_kind::answer));
  return needs_content && mail->personal ? mail->about : permalink{};
}

} // namespace

void load_checkpoints(const conversation_queue& queue, const loaded_conversation& where, turn_in_progress& what) {
  auto& turn = what.turn;
  const auto owner = storage::checkpoint_owner(where.party.work, turn.number, what.inputs->retried);
  what.checkpoints = {owner, person_of_turn(where.party, what), turn.now};
  // Otherwise any rows under this id are those of the previous turn, which apply has yet to delete.
  if (where.party.work.begun || turn.cause.letter != 0)
    what.checkpoints.restore(turn, queue.rows_of(turn.user));
  // The fixed time alone would keep a call within its deadline, and so hide this planted bug.
  if (SIGNET_BUG("DEADLINE_ABANDONS") && !turn.marks.resumes)
    turn.now = what.checkpoints.attempt_time();
}

bots::turn_start load_inputs(scheduler_context& context, const conversation_queue& queue,
                             const loaded_conversation& where, turn_in_progress& what) {
  auto& turn = what.turn;
  const auto& cause = turn.cause;
  const auto pinned = find_pin(where.party, turn);
  const bool with_signature = pinned && cause.what == bot_cause::kind::message
                                  ? context.program_of(pinned->release).wants_signatures
                                  : context.standing.program.wants_signatures;
  turn_inputs inputs{context.reads.content_of(turn.user, cause, with_signature),
                     context.reads.invocation_of(turn.user, cause.letter)};
  // Stored data: below feature level 5, a signal has had its receipt when it became a dead letter.
  const bool owes_receipt = cause.letter == 0 || context.reads.terms_of(cause.letter);
  if (turn.marks.manner == retry_manner::cancels)
    present_as_cancellation(inputs);
  const bool is_erased = inputs.content.is_user_erased;
  inputs.invocation = is_erased ? std::nullopt : find_resumable(where.party, cause, inputs.retried);
  if (inputs.invocation) {
    inputs.journal = find_journal(context, queue, turn, *inputs.invocation);
    if (turn.marks.manner != retry_manner::cancels)
      present_as_answer(queue, turn, owes_receipt, inputs);
  }
  inputs.sent_at = cause.timer.is<timers::delayed_tell>()
                       ? find_parked_tell(cause.timer, queue.rows_of(turn.user)).place
                       : cause.mail;
  const auto& steps = inputs.journal.steps;
  const bool times_out = is_timeout_of_question(inputs, cause);
  auto start =
      bots::decide_turn_start(inputs.content.what, {.is_retry = cause.letter != 0,
                                                    .is_calling = where.party.awaited && !is_erased,
                                                    .is_deadline = cause.timer.is<timers::wait_deadline>() || times_out,
                                                    .follows_retry = inputs.content.follows_retry,
                                                    .has_journal = inputs.invocation.has_value(),
                                                    .last_step = steps.empty() ? nullptr : &steps.back(),
                                                    .last_number = inputs.journal.last_number,
                                                    .is_cancelled = is_cancelled(inputs, cause)});
  if ((is_erased && start.what != bots::turn_start::kind::is_late) ||
      (cause.timer.is<timers::question_timeout>() && !times_out))
    start = {bots::turn_start::kind::is_skipped};
  turn.marks.resumes = start.what == bots::turn_start::kind::resumes;
  if (turn.marks.resumes)
    name_resumption(inputs.journal, inputs.content.what, inputs.content.timer_id);
  what.inputs = std::make_shared<const turn_inputs>(std::move(inputs));
  return start;
}

bool load_inputs_of_continuation(scheduler_context& context, const conversation_queue& queue,
                                 const loaded_conversation& where, turn_in_progress& what) {
  const auto& invocation = where.party.work.suspended.value();
  turn_inputs inputs{
      .content = {}, .invocation = invocation, .journal = find_journal(context, queue, what.turn, invocation)};
  if (inputs.journal.steps.empty())
    return false;
  inputs.content.what =
      bots::actor_mail{.kind = bots::mail_kind::answer,
                       .actor = std::string{bots::step_sender} + std::to_string(what.turn.cause.timer.step().index),
                       .call = inputs.journal.last_number};
  name_resumption(inputs.journal, inputs.content.what, inputs.content.timer_id);
  inputs.journal.skipped = inputs.journal.length(); // the program has the handler, and so needs no steps
  inputs.journal.steps.clear();
  what.turn.marks.resumes = true;
  what.inputs = std::make_shared<const turn_inputs>(std::move(inputs));
  return true;
}

bool is_ended_by_erasure(scheduler_context& context, const conversation_queue& queue, const loaded_conversation& where,
                         const turn_in_progress& what) {
  if (!what.inputs)
    return false;
  const auto is_erased = [&](const permalink& person) { return !person.is_zero() && context.reads.is_erased(person); };
  const auto* mail = std::get_if<bots::actor_mail>(&what.inputs->content.what);
  if (!is_erased(what.turn.user) && !is_erased(what.inputs->journal.about) && !(mail && is_erased(mail->about)))
    return false;
  turn_in_progress reloaded{what.turn}; // impersonal work continues
  const auto start = load_inputs(context, queue, where, reloaded).what;
  return start != bots::turn_start::kind::runs && start != bots::turn_start::kind::resumes;
}

bool drop_erased_rows(bot_reads& reads, turn_in_progress& what) {
  const auto is_erased = [&](const bots::table_row& row) {
    return !row.about.is_zero() && row.about != what.turn.user && reads.is_erased(row.about);
  };
  std::size_t dropped = 0;
  for (auto& range : what.rows)
    dropped += std::erase_if(range.rows, is_erased);
  const auto has_erased_rows = [&](const bots::journal_step& step) {
    return std::ranges::any_of(step.rows, is_erased);
  };
  if (!what.inputs || std::ranges::none_of(what.inputs->journal.steps, has_erased_rows))
    return dropped > 0;
  auto inputs = *what.inputs;
  for (auto& step : inputs.journal.steps)
    step.lacks_rows = std::erase_if(step.rows, is_erased) > 0 || step.lacks_rows;
  what.inputs = std::make_shared<const turn_inputs>(std::move(inputs));
  return true;
}

void choose_release(scheduler_context& context, const loaded_conversation& where, turn_in_progress& what) {
  auto& turn = what.turn;
  const auto newest = context.standing.row.release;
  if (const auto pinned = find_pin(where.party, turn); pinned && !SIGNET_BUG("PIN_IGNORED")) {
    turn.release = pinned->release;
    turn.marks.moved = pinned->moved;
    turn.marks.begun = true;
  } else {
    if (value(what.fallback_release) != 0)
      turn.release = what.fallback_release;
    else if (!has_acted_outside(turn)) // else it stays where it has made its effects
      turn.release = newest;
    turn.marks.moved = turn.cause.letter != 0 && is_retried_elsewhere(*what.inputs, turn);
    turn.marks.begun = turn.marks.begun || what.is_given_up();
  }
  if (turn.release != newest && !context.reads.program_of(turn.release)) {
    turn.release = newest;
    turn.marks.moved = true;
  }
}

bool add_journal(conversation_queue& queue, turn_in_progress& what, run_bot_turn& order) {
  what.host = order.host;
  what.cache_key = 0;
  what.is_from_cache = false;
  if (!what.turn.marks.resumes)
    return true;
  const auto& user = what.turn.user;
  const auto& invocation = what.inputs->invocation.value();
  if (queue.cache().find(user, invocation.id) != nullptr && !what.is_given_up()) {
    order.cache = queue.cache().use(user, invocation.id, order.host);
    what.cache_key = order.cache->key;
    what.is_from_cache = order.cache->from > 0;
  }
  const std::size_t first = order.cache ? order.cache->from : 0; // later turns may have run in the host of a step
  assert(first <= invocation.steps);
  if (first == invocation.steps)
    return true;
  const auto& steps = what.inputs->journal.steps;
  const bool is_loaded = first == 0 && !steps.back().request.empty();
  order.journal = is_loaded ? steps : load_journal(queue.owner_of(user), invocation, queue.rows_of(user), first).steps;
  if (order.journal.empty())
    queue.cache().erase(user);
  return !order.journal.empty();
}

run_bot_turn order_for(const loaded_conversation& where, const turn_in_progress& what) {
  const auto& turn = what.turn;
  auto marks = turn.marks;
  marks.begun = what.may_act();
  return {.user = turn.user,
          .number = turn.number,
          .attempt = turn.attempt,
          .cause = turn.cause,
          .now = turn.now,
          .seed = turn.seed,
          .outside = turn.outside,
          .memory = where.memory,
          .actor = where.party.actor,
          .rows = what.rows,
          .given_up = what.is_given_up() ? std::optional{turn.error} : std::nullopt,
          .marks = marks,
          .content = what.inputs->content,
          .has_checkpoints = marks.begun,
          .may_have_acted = where.party.work.begun.has_value(),
          .key_id = what.key_id};
}

} // namespace signet
