#include "actors/bots/scheduler/key_ids.hpp"

#include "actors/bots/scheduler/actor_turns.hpp"
#include "storage/views/level.hpp"

namespace signet {
namespace {

bool has_key_ids(scheduler_context& context) { return context.reads.level() >= storage::level_of_continued_steps; }

bool is_answer_to_question(const bot_turn& turn) {
  return turn.marks.resumes && turn.cause.what == bot_cause::kind::message;
}

bool is_signal(const bot_turn& turn) { return turn.marks.resumes && is_tell_or_call(turn.cause); }

// Stored data: the answer to a question that was asked below feature level 5 is identified by its link.
bool follows_question(const turn_in_progress& of) {
  return is_answer_to_question(of.turn) && of.inputs->journal.form == journal_form::binary;
}

bool is_change_of_presence(const bot_turn& turn) {
  return turn.cause.what == bot_cause::kind::online || turn.cause.what == bot_cause::kind::offline;
}

std::uint64_t count_spent_answers(const storage::invocation_row& asking, const row_scan& rows) {
  const auto raw = find_row(spent_answers_key(asking), rows);
  return raw ? storage::reader{*raw}.u64() : 0;
}

} // namespace

std::string path_of_turn(scheduler_context& context, const turn_in_progress& of) {
  const auto& inputs = *of.inputs;
  if (follows_question(of) && !of.is_given_up())
    return extend_path(inputs.journal.path, "answered");
  auto path = path_of(context.standing.id, of.turn, inputs.content.what, inputs.content.timer_id);
  if (is_change_of_presence(of.turn) && has_key_ids(context))
    path = extend_path(path, "at " + to_string(of.turn.now));
  return of.is_given_up() ? path + " given up" : path;
}

void offer_key_id(scheduler_context& context, const conversation_queue& queue, turn_in_progress& what) {
  auto& turn = what.turn;
  what.key_id.clear();
  const bool may_be_refused = !what.is_given_up() && (follows_question(what) || is_signal(turn));
  const auto spent =
      may_be_refused ? count_spent_answers(what.inputs->invocation.value(), queue.rows_of(turn.user)) : 0;
  const bool is_wanted = what.is_given_up() || follows_question(what) || is_change_of_presence(turn) || spent > 0;
  const bool has_acted =
      what.is_given_up() ? what.checkpoints.has_dead_letter_handler_acted() : what.checkpoints.has_handler_acted();
  if (!is_wanted || has_acted || !has_key_ids(context))
    return;
  std::erase_if(turn.outside, [](const bot_outside_call& call) { return call.name == bots::key_id_note; });
  const auto path = path_of_turn(context, what);
  if (what.is_given_up()) { // all turns that continue a group have the same path
    what.key_id = extend_path(path, "after " + std::to_string(what.inputs->journal.length()));
    return;
  }
  what.key_id = path;
  // Only an accepted answer starts steps, so their keys do not depend on how many were refused.
  if (spent > 0)
    what.key_id += " " + extend_path(path, "answer " + std::to_string(spent));
}

void count_spent_answer(scheduler_context& context, const loaded_conversation& where,
                        const turn_checkpoints& checkpoints, bot_turn& turn) {
  const auto& asking = where.party.work.suspended;
  const bool leaves_question =
      asking && (is_answer_to_question(turn) || (is_signal(turn) && turn.what == bot_turn::outcome::done)) &&
      turn.marks.journal == journal_change::unchanged;
  if (!leaves_question || !checkpoints.has_handler_acted() || !has_key_ids(context))
    return;
  // The turn has waited for its checkpoint, so all earlier ones are in the store.
  const auto stored_rows = [&](const std::string& from, const auto& visit) {
    context.reads.rows(turn.user, from, visit);
  };
  bytes raw;
  append_u64(raw, count_spent_answers(*asking, stored_rows) + 1);
  turn.rows.push_back(
      {spent_answers_key(*asking), where.party.actor.empty() ? turn.user : permalink{}, {false, std::move(raw)}});
}

} // namespace signet
