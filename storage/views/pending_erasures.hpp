#pragma once
// PENDING ERASURES, from feature level 5 on. The erasure of a person with unfinished work first cancels that work, so
// that it can compensate. storage/retention/erasure.cpp deletes the data when the work has ended, or at a deadline.

#include "storage/tables/tables.hpp"

namespace signet::storage {

/// Apply goes by it: another value needs another level.
inline constexpr std::uint64_t erasure_grace_ms = 60'000;
/// Follows the id of the invocation in the payload of the cancellation that an erasure sets.
inline constexpr std::string_view erasure_cancellation = " erasure";

struct pending_erasure {
  permalink who;
  wall_ms deadline{};
};
std::vector<pending_erasure> read_pending_erasures(const read_txn& txn);
bool is_being_erased(const read_txn& txn, const permalink& who);

/// Whether a pending erasure will delete the journal of this invocation.
bool awaits_erasure(const read_txn& txn, const bot_user_key& actor, std::uint64_t invocation);
/// The conversations and actors with an unfinished invocation that the erasure of this person would delete. A paused or
/// stopped conversation counts only if its invocation is suspended and pinned.
std::vector<bot_user_key> find_personal_invocations(const read_txn& txn, const permalink& who);
/// Whether mail on behalf of this person waits for an actor that is neither paused nor stopped.
bool has_personal_mail(const read_txn& txn, const permalink& who);
/// Whether the data can be deleted: no such work is left, or the deadline has passed.
bool is_erasure_due(const read_txn& txn, const permalink& who, wall_ms now);
/// Also a subject whose owner has been erased.
std::optional<permalink> find_due_erasure(const read_txn& txn, wall_ms now);

/// Records the erasure, bans the person, and cancels their suspended invocations.
void begin_erasure(write_txn& txn, const permalink& who, wall_ms now);
/// Call it after a final turn is written. It cancels an invocation of such a person that has begun to sleep, or to wait
/// for a signal or an answer. One that calls or runs a step continues, because it may be an undo.
void cancel_for_erasure(write_txn& txn, const permalink& bot, const bot_turn& turn);
/// Call it before this conversation of an erased person is deleted. If it has unfinished work that may have acted, a
/// report without personal data remains.
void report_unfinished_work(write_txn& txn, log_index index, wall_ms now, const bot_user_key& conversation);

} // namespace signet::storage
