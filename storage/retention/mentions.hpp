#pragma once
// MENTIONS: finds the records that hold something of a person, so that an erasure reads no others.
//
// The lanes of a person's keys lead to what they have sent, and their inbox to what they have received. Table
// `mentions` lists only the rest, so neither an accepted message nor a turn that replies to its user writes a row:
// profiles, security events, partly refused batches, other turns, mail and rows about the person, and copies of their
// messages.
//
// The table is written from feature level 3 on. The first erasure after that reads the older records and adds them.
// Like all of apply, nothing here depends on contents.

#include "storage/tables/tables.hpp"

namespace signet {
struct entry_result;
}

namespace signet::storage {

struct applying;
struct past_record;
class redaction_plan;

/// For the entry that raises the feature level.
void begin_mentions(applying& at);
/// After every later entry.
void add_mentions(applying& at, const entry_result& out);
/// The record is pruned.
void forget_mentions(write_txn& txn, const past_record& record);
mention_key mention_of_copy(const permalink& author, log_index index);

/// Queues the purge of a person. It takes their keys from their identity versions, which must still be stored.
void queue_purge(applying& at, const permalink& who);
/// Redacts the records of the queued people as far as the budget allows, and advances `progress`.
void purge_mentioned(redaction_plan& work, purge& progress);

} // namespace signet::storage
