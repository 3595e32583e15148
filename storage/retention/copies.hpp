#pragma once
// COPIES: a signed message that a bot passes on or stores remains the message of its author, and is deleted with it.
//
// Apply never reads contents. So the leader searches what bots have written (copy_search.hpp), and an entry tells apply
// where the copies are.
//
//   copy                           is deleted by
//   a message of the bot           expiry, unsend, erasure of the author. Retention treats it like any other message
//   a row written with a post      the same, and the rule for read messages. This is the history of a room
//   any other row, mail, a step    the same as a message, once no table holds it. A bot may need it as evidence
//
// A post is a message that a bot has sent on to many. Its author may unsend it at any time.

#include "messages/entries/entry_reader.hpp"
#include "storage/lmdb/environment.hpp"
#include "storage/tables/deletion_tables.hpp"

#include <set>

namespace signet::storage {

struct applying;
struct past_record;
class redaction_plan;

/// Up to which record the log has been searched.
log_index read_copies_searched(const read_txn& txn);

/// Deletes the copies in this record whose originals are deleted by the time `until`. `read_s`: the rule for read
/// messages.
void delete_copies_in(redaction_plan& work, const past_record& record, wall_ms until, std::uint32_t read_s);
/// Deletes the copies of a message that has just got its tombstone; what exceeds the budget goes in the next steps.
void delete_copies_of(redaction_plan& work, log_index original, const link& message);
/// The record is pruned.
void forget_copies_in(write_txn& txn, log_index index);

/// The links of the posts by `author` whose originals are in this record, and of which copies remain.
std::set<link> find_posts(const read_txn& txn, log_index original, const permalink& author);
bool has_tombstone(const read_txn& txn, const link& message);

} // namespace signet::storage
