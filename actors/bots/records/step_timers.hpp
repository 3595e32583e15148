#pragma once
// A step (c.run) is a timer of the node, so a new leader finds it like any other work.
//
//   attempt timer   is due when the function is to run, and its payload holds the retry policy and the failures so far.
//   outcome timer   resumes the handler. Its origin row holds the result, and is erased together with the journal.
//
// One turn consumes the attempt timer. If the program has continued its handler, that is the handler's turn, and its
// journal entry holds the outcome. Otherwise it is a turn without a handler, which sets either timer.

#include "actors/bots/records/journal.hpp"
#include "step_rules.hpp"

namespace signet {

/// What else belongs to the wait of a step. The numbers are stored.
enum class step_company : std::uint8_t {
  other_steps, ///< or it was started below feature level 5
  no_steps,    ///< but a timeout, a signal or a call
  nothing,     ///< its timer may serve one step after another: see turn_marks::keeps_wait
};
struct stored_attempt {
  bots::step_progress progress;
  std::uint8_t crashes = 0; ///< processes that have ended while it ran
  step_company company = step_company::other_steps;
};
bot_timer attempt_timer(const step_id& step, const stored_attempt& attempt, wall_ms due);
/// Nothing: the payload is empty, as it is for a timer that was deleted.
std::optional<stored_attempt> decode_attempt(const step_id& step, bytes_view payload);

/// The origin row of an attempt timer, for operators. It is erased together with the journal.
struct step_note {
  std::string name{}, error{}, trace{}; ///< the last two are those of the previous attempt
};
inline constexpr std::size_t step_name_bytes_shown = 64;
bot_row_change step_note_row(const timer_name& timer, const permalink& about, const step_note& note);
step_note find_step_note(const timer_name& timer, const row_scan& rows);
/// The same for a step that is awaited. Its name is in the journal if later turns have kept the wait.
step_note find_note_of_awaited_step(const timer_name& timer, const storage::invocation_row& suspended,
                                    const row_scan& rows);

/// Adds the outcome timer and its row to the turn of an attempt timer.
void record_step_outcome(const bots::actor_mail& outcome, const permalink& about, bot_turn& turn);
/// The mail has no type if it was erased.
bots::actor_mail find_step_outcome(const timer_name& timer, const row_scan& rows);
/// The request of a turn that continues a step, as its journal has it. Nothing: that was erased.
std::optional<bots::turn_request> find_continued_request(const bot_turn& continued);
/// What a turn that continues a step says about that step, as a turn without a handler.
bot_turn without_continuation(const bot_turn& continued);

/// The seed of a turn that the node has ended by itself. A replay skips such a turn.
inline constexpr digest seed_without_handler{{1}};

} // namespace signet
