#pragma once
// INVOCATIONS in the views: which handlers are suspended or have begun, on which release, and when their journals are
// deleted.
//
// Apply never reads a journal. It follows the marks of the turns (messages/entries/invocation.hpp).

#include "storage/tables/tables.hpp"

#include <map>

namespace signet::storage {

/// The unfinished work of one conversation.
struct open_work {
  std::optional<invocation_row> suspended{};
  std::optional<begun_row> begun{};
  /// From feature level 5 on: a dialogue that waits for its person again once `suspended` has ended.
  std::optional<invocation_row> parked{};
};
open_work read_open_work(const read_txn& txn, const permalink& bot, const permalink& user);
/// Nothing if `letter` is 0.
/// Stored data: a dead letter from below level 3 has no invocation either.
std::optional<invocation_row> find_invocation_of_letter(const read_txn& txn, const permalink& bot,
                                                        const permalink& user, std::uint64_t letter);

/// The invocation to which the checkpoints of turn `number` belong. A dead letter keeps this id for its retries.
std::uint64_t checkpoint_owner(const open_work& work, std::uint64_t number,
                               const std::optional<invocation_row>& retried);
/// For a turn that will never end, because its dead letter was dropped or its user was erased.
void erase_rows_of_turn(write_txn& txn, const permalink& bot, const permalink& user, std::uint64_t number);
/// Tells the runner to give up a failing turn. ok; not_found: that turn is not failing.
ec request_abort(write_txn& txn, const permalink& bot, const permalink& user, std::uint64_t number);

/// Also true of a call that would deadlock, which is in the log as a refusal that keeps its deadline.
bool makes_call(const bot_turn& turn);
/// From feature level 5 on: the retry of a dead letter refuses its signal, and the handler waits as it did before.
bool returns_to_wait(const bot_turn& turn);
/// The timer that ends its wait at the latest, if that wait blocks the actor.
timer_name deadline_timer_of(const invocation_row& waiting);
/// The effect of a turn on the unfinished work, for apply and for the runner, which is ahead of it. `retried`: of the
/// dead letter that the turn tries again. Returns what the dead letter keeps, if the turn is set aside.
invocation_row follow_turn(open_work& work, const bot_turn& turn, const std::optional<invocation_row>& retried);
/// `letter`: what the turn has become, if it is set aside. Call it before the letter of a successful retry is deleted.
void write_invocation(write_txn& txn, const permalink& bot, const bot_turn& turn, std::uint64_t letter);

void erase_invocation(write_txn& txn, const invocation_key& key);
/// All invocations of a conversation, with their journals.
void erase_invocations_of(write_txn& txn, const permalink& bot, const permalink& user);
/// The letter remains.
void erase_journal_of_letter(write_txn& txn, const invocation_key& key);

/// When the feature level rises: pins every call that is waiting to the release that runs.
void pin_waiting_calls(write_txn& txn);
/// Release → the conversations that are pinned to it.
std::map<log_index, std::vector<permalink>> read_pins(const read_txn& txn, const permalink& bot);
/// ok; not_found: there is no such release, or nothing to move.
ec move_invocations(write_txn& txn, const bot_order_given& order);

} // namespace signet::storage
