#pragma once
// LEVEL: what a cluster may write into its log.
//
// The problem: a release adds kinds of entries and changes rules of apply, and during an upgrade nodes of the release
// before still run. What they cannot read stops them, and what they apply otherwise makes their state another one. The
// idea: rules follow the log, never the program. The log says at which level the cluster is; every node tells the
// others the highest level it reads; the leader raises the level when all members read the next one. Until then nobody
// writes what only the new release knows, and a node can go back to the old one. From then on a node that is too old
// gets nothing that it could apply, and is named.
//
//   level   since                          adds
//   1       0.1.0
//   2       0.2.0                          levels; vitals between members; clock_set; member_ordered; roster_changed
//                                          and quotas; node_vouched;
//                                          retention and redaction; pruned runs; a state hash without contents; a
//                                          snapshot that advances;
//                                          mail, rows and dead-letter handlers in turns; settings of bots; key
//                                          announcements; equal devices; files; objects
//   3       0.3.0                          deletion reaches copies and quotas; restored erasures; lost files; a pruned
//                                          number is no proof of a duplicate;
//                                          journals and pinned releases of invocations; removal of bots; objects stay
//                                          writable after erasure; account snapshots; an index of records by person;
//                                          files in a bucket
//   4       0.4.0                          checkpoints of turns; cancellation of a failing turn; authorized gateways;
//                                          spans in turns; the states of invocations, and killing one;
//                                          push subscriptions
//   5       the release after 0.4.0        see docs/reference/compatibility.md
//
// No node serves clients below level_served_min, and none links to a node that reads less. A leader therefore raises an
// older log to that level with its first entry, without waiting for absent members (storage/replica/first_entries.cpp).
//
// A store whose log is at level n has format n + 1 (tables.hpp), so an older program refuses it, and its backups, by
// name.

#include "messages/entries/entry_kinds.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet::storage {

/// Stored data: logs below level 4. From these levels on, apply follows the rules that the table above lists for them.
inline constexpr std::uint32_t level_of_copies = 3, level_of_journals = 3, level_of_mentions = 3;
inline constexpr std::uint32_t level_of_checkpoints = 4, level_of_spans = 4;
/// From this level on, journals are binary, and a turn can record the step that has caused it.
inline constexpr std::uint32_t level_of_continued_steps = 5;
/// From this level on, dead letters have terms and are never evicted, and callers wait for them.
inline constexpr std::uint32_t level_of_outcomes = 5;
/// From this level on, a node acknowledges from its tail file, which an older program would ignore.
inline constexpr std::uint32_t level_of_tail = 5;
/// From this level on, gateways keep their state in the log, and the logins of their accounts share entries.
inline constexpr std::uint32_t level_of_gateway_state = 5;
/// From this level on, there are grants for bots, turns of operators, subjects, and the quotas of named clients.
inline constexpr std::uint32_t level_of_operators = 5;
/// Lower levels are only replayed.
inline constexpr std::uint32_t level_served_min = 4;

/// Of the applied state.
std::uint32_t find_level(const read_txn& txn);
/// Effect of an entry that says that all members read `level`. ok; version_conflict: a higher one stands.
ec raise_level(write_txn& txn, std::uint32_t level);

/// Whether a node that reads up to `level` can apply a log entry: looks at its kind, not at its content. wrong_format
/// and a sentence: it cannot.
status check_readable(bytes_view entry, std::uint32_t level = level_newest);
/// Whether it may be appended to a log at `level`. wrong_format and a sentence: not yet, or this program does not know
/// it.
status check_writable(bytes_view entry, std::uint32_t level);

} // namespace signet::storage
