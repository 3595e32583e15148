#pragma once
// OPERATOR TURNS, from feature level 5 on. Any node proposes one as a botCommitted entry of the epoch 0, so retention,
// erasure and replays treat it like a turn without a handler. Its cause names the operator, and its only mail names the
// actor and is not delivered.
//
//   edit   is the next turn of its actor, and changes the state, the rows and the timers. A turn that the runner has
//          begun with the same number is then refused, so it runs again with the new state
//   call   is no turn of the actor. It only parks a call, which the runner finds by its timer

#include "storage/views/applying.hpp"

namespace signet::storage {

/// ok; not_found: the bot. unknown_identity: the person is erased. version_conflict: another turn is the next one.
/// unavailable: that turn has failed or has acted outside, so it must end first.
ec apply_operator_turn(applying& at, const committed_content& what);

/// The number of the newest edit, or 0.
std::uint64_t find_last_edit(const read_txn& txn, const bot_user_key& actor);

} // namespace signet::storage
