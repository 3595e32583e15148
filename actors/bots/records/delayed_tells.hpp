#pragma once
// A delayed tell reaches the mailbox of its receiver at once. A turn without a handler then parks it: it sets a timer,
// and stores the mail in the origin row of that timer. When the timer is due, the program receives the mail.
//
// The row is about the person of personal mail, so erasure deletes it. The timer then makes the usual dead letter.

#include "actors/bots/records/journal.hpp"

namespace signet {

struct parked_tell {
  bots::actor_mail mail;
  mail_place place{}; ///< where the log held it
};

/// Names the sender of this mail in 24 hexadecimal digits.
std::string sender_id(const bots::actor_mail& mail);

/// Adds the timer and its row to the turn whose cause is `mail`. `arrival`: when that entered the log.
void park_tell(const bots::actor_mail& mail, wall_ms arrival, bot_turn& turn);
/// The same for an operator's turn: see operator_calls.hpp. `mail.due` orders the calls, and must have passed.
void park_operator_call(bots::actor_mail mail, bot_turn& turn);
/// The mail has no type if it was erased.
parked_tell find_parked_tell(const timer_name& timer, const row_scan& rows);
/// The timers of at most `max` tells that this sender has sent before `place`.
std::vector<timer_name> find_parked_tells(std::string_view sender, const mail_place& place, std::size_t max,
                                          const row_scan& rows);

} // namespace signet
