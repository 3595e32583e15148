#pragma once
// A step (c.run) is a timer of the node, so a new leader finds it like any other work.
//
//   attempt timer   is due when the function is to run, and its payload holds the retry policy and the failures so far.
//                   After each attempt, a turn without a handler sets it again or replaces it with the outcome timer.
//   outcome timer   resumes the handler. Its origin row holds the result, and is erased together with the journal.

#include "actors/bots/records/journal.hpp"
#include "step_rules.hpp"

namespace signet {

struct step_id {
  std::uint64_t invocation = 0;
  std::uint32_t wait = 0; ///< see bots::describe_wait
  std::uint32_t index = 0;
};
step_id step_of_timer(std::string_view name);
inline bool is_step_outcome(std::string_view timer) {
  return is_step_timer(timer) && timer.starts_with(step_outcome_timer);
}

struct stored_attempt {
  bots::step_progress progress;
  std::uint8_t crashes = 0; ///< processes that have ended while it ran
};
bot_timer attempt_timer(const step_id& step, const stored_attempt& attempt, wall_ms due);
/// Nothing: the payload is empty, as it is for a timer that was deleted.
std::optional<stored_attempt> decode_attempt(const step_id& step, bytes_view payload);

/// The origin row of an attempt timer, for operators. It is erased together with the journal.
struct step_note {
  std::string name{}, error{}, trace{}; ///< the last two are those of the previous attempt
};
inline constexpr std::size_t step_name_bytes_shown = 64;
bot_row_change step_note_row(std::string_view timer, const permalink& about, const step_note& note);
step_note decode_step_note(bytes_view raw);
step_note find_step_note(std::string_view timer, const row_scan& rows);

/// Adds the outcome timer and its row to the turn of an attempt timer.
void record_step_outcome(const bots::actor_mail& outcome, const permalink& about, bot_turn& turn);
/// The mail has no type if it was erased.
bots::actor_mail find_step_outcome(std::string_view timer, const row_scan& rows);

} // namespace signet
