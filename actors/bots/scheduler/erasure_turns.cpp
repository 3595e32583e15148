#include "actors/bots/scheduler/erasure_turns.hpp"

#include "actors/bots/records/mail_content.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/callers.hpp"
#include "actors/bots/scheduler/client_requests.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/pending_erasures.hpp"
#include "storage/views/read.hpp"

namespace signet {
namespace {

/// A cycle of calls between bots is found only when its deadlines expire.
constexpr int callers_followed_max = 64;

/// The call that has started this invocation.
std::optional<open_call> find_call_of(const storage::read_txn& txn, const storage::bot_user_key& actor,
                                      std::uint64_t invocation) {
  const auto origin = find_stored_origin(invocation, [&](const std::string& from, const auto& visit) {
    storage::scan_actor_rows(txn, {actor.bot, actor.user, from}, visit);
  });
  if (!origin || origin->mail.kind != bots::mail_kind::call)
    return std::nullopt;
  open_call out{actor.bot, id_of_actor(origin->mail.actor), origin->mail.call};
  if (origin->mail.bot.empty())
    return out;
  for (const auto& each : storage::read_bots(txn))
    if (each.row.name == origin->mail.bot)
      out.bot = each.bot;
  return out;
}

/// The call that this cancellation names, if the turn that has made it is not durable yet.
const bot_mail* find_unwritten_call(const conversation_queue& queue, const permalink& caller, const bot_mail& cancel) {
  for (const auto& each : queue.ended())
    for (const auto& mail : each.turn.mail)
      if (each.turn.user == caller && mail.head.what == mail_head::kind::call && mail.head.call == cancel.head.call)
        return &mail;
  return nullptr;
}

bool is_resumed_by_cancellation(const turn_inputs& inputs, const bot_turn& turn) {
  const auto* came = std::get_if<bots::actor_mail>(&inputs.content.what);
  return came != nullptr && came->cancels && turn.marks.resumes && turn.cause.letter == 0;
}

/// Mail and the timers of the node continue work that has begun.
bool is_new_input(const bot_cause& cause) {
  return cause.letter == 0 && cause.what != bot_cause::kind::mail && cause.timer.is<timers::of_program>();
}

bool does_nothing(const bot_turn& turn) {
  const auto is_of_node = [](const bot_timer& timer) { return timer.name.is_of_node(); };
  return !turn.state && !has_acted_outside(turn) && std::ranges::all_of(turn.timers, is_of_node) &&
         std::ranges::all_of(turn.rows, is_key_of_node, &bot_row_change::key) &&
         std::ranges::all_of(turn.mail, &mail_head::answers, &bot_mail::head); // a cancellation travels as an answer
}

} // namespace

bool is_cancelled_through_caller(const storage::read_txn& txn, open_call call) {
  for (int i = 0; i < callers_followed_max && !is_call_of_client(call.number) && is_call_awaited(txn, call); ++i) {
    const auto caller = storage::read_open_work(txn, call.bot, call.actor).suspended.value();
    if (caller.is_cancelled_by_erasure || caller.is_shielded)
      return true;
    const auto above = find_call_of(txn, {call.bot, call.actor}, caller.id);
    if (!above)
      break;
    call = *above;
  }
  return false;
}

bool outlasts_erasure(const storage::read_txn& txn, const open_call& call, const storage::bot_user_key& callee) {
  const auto suspended = storage::read_open_work(txn, callee.bot, callee.user).suspended;
  if (suspended && find_call_of(txn, callee, suspended->id) == call)
    return !storage::awaits_erasure(txn, callee, suspended->id);
  for (const auto rows = txn.rows_so_far();
       const auto& place : storage::read_mailbox(txn, callee.bot, callee.user, {}, SIZE_MAX)) {
    const auto mail = storage::get<storage::table::mail>(txn, {callee.bot, place}).value_or(storage::mail_row{});
    if (mail.head.what == mail_head::kind::call && open_call{mail.from_bot, mail.from, mail.head.call} == call)
      return !storage::is_being_erased(txn, mail.head.about);
    txn.forget_rows(rows);
  }
  return false;
}

void spare_impersonal_calls(scheduler_context& context, const conversation_queue& queue, const turn_inputs& inputs,
                            bot_turn& turn) {
  if (!is_resumed_by_cancellation(inputs, turn) || !context.reads.is_cancelled_by_erasure(turn.user))
    return;
  std::erase_if(turn.mail, [&](const bot_mail& mail) {
    if (mail.head.call == 0 || !decode_mail(mail.content).cancels)
      return false;
    if (const auto* call = find_unwritten_call(queue, turn.user, mail))
      return call->head.about.is_zero();
    return context.reads.outlasts_erasure({context.standing.id, turn.user, mail.head.call},
                                          {mail.bot, id_of_actor(mail.actor)});
  });
}

bool is_skipped_for_erasure(scheduler_context& context, const loaded_conversation& where,
                            const turn_in_progress& what) {
  const auto& inputs = *what.inputs;
  if (where.is_bound()) // a turn that has begun or has failed before is not interrupted
    return false;
  if (inputs.content.is_user_being_erased && is_new_input(what.turn.cause))
    return true;
  if (!inputs.content.is_from_erasure || !what.turn.marks.resumes || what.turn.cause.letter != 0 ||
      where.party.status.killed != 0)
    return false;
  const auto caller = find_caller(inputs);
  return (inputs.journal.origin && inputs.journal.origin->was_cancelled) ||
         (caller && context.reads.is_cancelled_through_caller(open_call_of(context, *caller)));
}

bool is_abandoned_for_erasure(scheduler_context& context, const turn_inputs& inputs, const bot_turn& turn) {
  const bool is_from_sender = turn.cause.mail.answers; // who is then responsible for the undo
  return is_resumed_by_cancellation(inputs, turn) && !is_from_sender && inputs.invocation->pinned &&
         does_nothing(turn) && context.reads.is_cancelled_by_erasure(turn.user);
}

} // namespace signet
