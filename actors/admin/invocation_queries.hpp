#pragma once
// What operators see of invocations and of the removal of a bot.

#include "actors/bots/records/journal.hpp"
#include "messages/admin/bots.hpp"
#include "storage/views/read.hpp"

#include <set>

namespace signet {

journal stored_journal(const storage::read_txn& txn, const permalink& bot, const permalink& user,
                       const storage::invocation_row& invocation);
/// Adds "pinned", a number, and "pinned_actors", the first names, to each of these releases.
void show_pins(const storage::read_txn& txn, const permalink& bot, std::vector<admin::bots::release_entry>& releases);
/// The actors whose invocations a move to `target` would move. Zero `user` and `from` stand for all.
std::set<permalink> find_movable(const storage::read_txn& txn, const permalink& bot, const permalink& user,
                                 log_index from, log_index target);
/// Adds "invocation" to a conversation that is suspended or has begun a turn.
void show_invocation(const storage::read_txn& txn, const permalink& bot, const permalink& user,
                     admin::bots::conversation_state& conversation);
/// Adds "steps" and "awaited" (what the last steps waited for) to a dead letter.
void show_progress_of_letter(const storage::read_txn& txn, const permalink& bot,
                             const storage::dead_letter_found& found, admin::bots::dead_letter& letter);
/// The kinds that the current release lacks, and that a release with pinned invocations declares or whose actors have
/// mail or timers.
std::vector<std::string> find_missing_kinds(const storage::read_txn& txn, const permalink& bot);
/// The number of the failing turn that a cancellation gives up. 0: there is none, or a suspended handler is to be told
/// first, so that it can compensate.
std::uint64_t find_turn_to_abort(const storage::read_txn& txn, const permalink& bot, const permalink& user);
/// What the result `code` of an order to cancel means. `txn` is from after that order.
status explain_cancellation(const storage::read_txn& txn, const permalink& bot, const permalink& user, ec code);
/// What a removal would delete.
admin::bots::stored_counts show_holdings(const storage::read_txn& txn, const permalink& bot);

} // namespace signet
