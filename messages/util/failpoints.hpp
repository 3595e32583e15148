#pragma once
// Failpoints: places by name at which a test makes the process fail. Compiled in with SIGNET_TEST_HOOKS only.
//
// Environment SIGNET_FAILPOINTS, a list separated by commas: NAME=ACTION[@COUNT]
//   kill     SIGKILL                       panic    abort()
//   sleep:MS the thread sleeps             count    nothing; for SIGNET_FAILPOINTS_LOG
//   throw    std::runtime_error
//   @COUNT   at the COUNT-th time and never again; without it, each time
// SIGNET_FAILPOINTS_LOG names a file to which every action that is taken appends a line: name, number of the time.
//
// In a turn of the replica (storage/replica/turn.cpp), in the order in which one passes them:
//   before_txn                  the turn begins to write
//   truncate_before, _after     a conflicting tail goes
//   on_become_leader            this node was elected
//   after_entries_before_apply  new entries stand in the open transaction, their effects do not
//   before_apply, after_apply   of one entry
//   vote_before_commit, _after_commit      a term or a vote is in this transaction
//   after_send_before_commit    entries have left for the followers, and stand nowhere on this disk yet
//   txn_before_commit, txn_after_commit
//   snapshot_taken              the core forgets entries that are applied
//   after_commit_before_send, after_commit_before_ack   durable; nobody has been told
//   before_periodic_commit, after_periodic_commit   of the rows in memory to LMDB
//   conf_change_before, _after  the leader appends a configuration
//   before_vote_allowed         a member that has caught up is about to get its vote
// While the beginning of the log moves, and a new node takes it (storage/snapshot):
//   records_folded, beginning_moved          in the open transaction
//   cut_surveyed, folded_deleted           the others are about to be told; records go, in the open transaction
//   arrival_copied, arrival_compared       a piece is durable; the last one is, and the digests are right
//   swap_before_rename, swap_renamed       of each of the two files of a store; both have their names, unsynced
// While a file arrives (storage/files):
//   file_block_written, file_whole         unsynced; synced and named, and nobody has been told
// While a store is compacted, encrypted or decrypted (storage/compaction/rewriting.cpp, storage/setup/encryption.cpp):
//   rewriting_begun, _copied, _compared    a new store stands beside the old one: empty, written, found to be the same
//   data_key_made, seed_encrypted          encrypting; the old store still stands
//   rewriting_before_swap, _after_swap     the new store takes its name
//   seed_decrypted                         decrypting; the last thing is that data.key goes
//   lock_before_change, lock_after_change  another operator key

#ifdef SIGNET_TEST_HOOKS

#include <functional>
#include <string_view>

#define SIGNET_FAILPOINT(name) ::signet::failpoints::reached(name)

namespace signet::failpoints {

void reached(std::string_view name);
/// Asked at every failpoint in place of the environment, by every thread; it may throw. Null: the environment again.
void set_handler(std::function<void(std::string_view name)> handler);

} // namespace signet::failpoints

#else
#define SIGNET_FAILPOINT(name) static_cast<void>(0)
#endif
