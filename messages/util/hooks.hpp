#pragma once
// Known bugs: mistakes that the harnesses must catch, compiled in with SIGNET_TEST_HOOKS only and chosen at run time by
// the environment variable SIGNET_BUG. Without the option every question is the constant `false`, and neither the
// names nor the code behind them reach the binary.
//
//   NOSYNC            LMDB commits without fdatasync
//   ACK_EARLY         an entry is reported durable before its transaction is committed
//   ACK_UNCOMMITTED   an entry is applied, answered and delivered when it is durable on the leader alone
//   TAIL_NOSYNC       a frame of the tail file is not synced
//   TAIL_UNREAD       the tail file is not replayed
//   PUBLISH_UNSYNCED  new entries are answered and delivered before the tail file has them
//   APPLIED_SPLIT     the applied index is committed in another transaction than the effects
//   FANOUT_HALF       inbox rows are committed in another transaction than their entry
//   FIG8              an entry of an old term counts as committed when a majority holds it
//   ELECT_UNPERSISTED an entry or a vote is reported durable before its transaction is committed
//   TRUNC_COMMITTED   a conflict in the log truncates down to the commit index
//   SHIP_OVER_NEWER   a range of the log that comes in replaces what stands behind it, too
//   KEYS_STAY         the key of a row that has gone is not destroyed
//   REMAINS_DIFFER    a redacted record holds something that only this node knows
//   RESENT_STAYS      a message that is sent again keeps its contents in the log
//   FOLD_UNREAD       a record is pruned although it holds contents
//   FOLD_BY_SIGHT     a record is pruned because this node has it as a redacted record
//   PIN_IGNORED       an invocation that has called or acted outside continues on the newest release
//   LETTER_FORGETS    a dead letter loses its journal
//   DEADLINE_ABANDONS a deadline stops a callee that has begun
//   PRUNED_UNPROVEN   any message under a pruned lane number counts as a duplicate
//   EARLIER_LOST      a row's value at the snapshot gives way to that at the next cut
//   DELETE_EARLY      pruned records are deleted at the cut, before it is the snapshot
//   BEGIN_UNASKED     the snapshot moves without a member that is away
//   CONTENTS_UNASKED  the snapshot moves although members held other contents
//   SEND_FOLDED       consensus is given entries from before the snapshot
//   BEGINNING_OF_ONE  a new node takes the snapshot that one voter tells
//   ROWS_UNCHECKED    a new node does not compare what has come with the digests
//   APPLY_NONDET      apply reads a clock
//   DEDUP_FORGET      the first batch that a process applies leaves no lane heads
//   ANSWER_BY_INDEX   a proposal is answered by whatever stands at its index, of whatever term
//   BOT_EPOCH         a bot may write under an epoch that is over
//   CHECKPOINT_OF_ONE what one voter says of the log counts as what a majority says
//   PROMISES_FORGOTTEN a process knows nothing of what members have promised to the one before it
//   CHANGE_EARLY      a leader changes the members before it has committed an entry of its own term
//   RECOVER_OLD_ID    a node that lost its disk is given the id under which it has made promises
//   ORDERS_FORGOTTEN  orders about members are known to the leader alone
//   VOTE_LOST         term and vote are written when the store is founded and never again
//   COMMIT_BLIND      a commit that failed passes for one that worked
//   REFUSE_MAYBE      a proposal that may have been appended before is refused as if it had not
//   RENAME_NOSYNCDIR  a renamed file is reported durable before its directory is synced; FILE_NOSYNC: before its bytes are

#ifdef SIGNET_TEST_HOOKS
#include <cstdlib>
#include <string_view>
/// Whether the bug of that name (a string literal) is switched on. Read once a process.
#define SIGNET_BUG(name)                                                                                               \
  ([]() -> bool {                                                                                                      \
    static const bool on = [] {                                                                                        \
      const char* chosen = std::getenv("SIGNET_BUG");                                                                  \
      return chosen != nullptr && std::string_view{chosen} == name;                                                    \
    }();                                                                                                               \
    return on;                                                                                                         \
  }())
#else
#define SIGNET_BUG(name) false
#endif
