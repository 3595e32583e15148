#pragma once
// APPLY: what an entry of the log does to the views. A function of (state, entry): no clock, no random source, no I/O
// besides the transaction, no iteration over unordered containers. Two nodes that have applied the same entries hold
// the same rows and the same state hash.
//
// This is the authoritative validation of everything that depends on the state; earlier checks by the sender and the
// session are advisory. What does NOT depend on the state (batch signatures, key possession, login proofs) is verified
// before the entry is proposed, and again by `signet verify`.
//
// One entry, one transaction: effects, applied index and state hash. A refusal is a result, not an error: the entry
// stays in the log, has no effect, and advances the applied index like any other. A repeated entry gives the same
// result and changes only that index (except for what is single-use: the nonce of a token).
//
// Time is that of the entry, never below that of the entry before, unless the entry is there to set it right
// (clock_set).
//
// Apply records the following security events itself, because it makes the decision. Code that refuses something BEFORE
// it becomes an entry reports it through SECURITY instead, so that each attempt is one event.
//   identity_created, key_collision (subject: who claims, object: who holds), bad_signature (a version not signed by a
//   key that may), login_ok, replayed_login (a spent token), session_renewed, session_expired, session_revoked (also
//   when a version revokes the key of a session), fork and gap (one for each lane and entry; subject: author, object:
//   recipient), permission_denied (a batch under a key that is unknown, revoked or of another purpose), quota (more
//   sessions than an identity may have: the one that ends first goes), watch_granted and watch_revoked (subject: the
//   watcher, object: the node at which the operator has said so).
// Not takeover: only who holds the older connection knows whether it was alive.

#include "messages/entry_result.hpp"
#include "storage/views/applied.hpp"

#include <memory>
#include <vector>

namespace signet::storage {

/// Not thread-safe; belongs to the thread that writes. Holds only scratch memory: after an aborted transaction it can
/// be used on.
class applier {
public:
  applier();
  ~applier();
  applier(applier&&) noexcept;

  /// Applies the command at `index`, which must be the applied index + 1. Its log record must be written in the same
  /// transaction or before (earlier messages of a lane are read from the log). Throws storage_failure: what the disk
  /// throws; internal (index out of order); wrong_format (a kind of entry that this version does not know: stop, and
  /// never skip it). `verified`: what the entry's batch is known to hold; it is believed only if its bytes are those of
  /// the entry, changes nothing but the time that it takes, and may be null.
  entry_result apply(write_txn& txn, log_index index, bytes_view entry, const verified_batch* verified = nullptr);

  void listen(redaction_listener to);
  /// Passes an entry that is no command (barrier, change of members): only applied index and state hash move.
  void pass(write_txn& txn, log_index index);

  /// After the newest entry that went through apply() or pass(); means nothing before, or after an aborted transaction.
  const digest& state_hash() const;

private:
  struct state;
  std::unique_ptr<state> state_;
};

} // namespace signet::storage
