#pragma once
// Describes one invocation from the tables and the log.

#include "messages/admin/invocations.hpp"
#include "signet/turn.hpp"
#include "storage/views/invocation_states.hpp"

namespace signet {

/// none: the actor is idle.
/// Stored data: a wait that began below level 4 gets its state from its timer.
invocation_state find_invocation_state(const storage::read_txn& txn, const storage::invocation_key& key);
/// Nothing: there is none.
std::optional<admin::invocations::entry> describe_invocation(const storage::read_txn& txn,
                                                             const storage::invocation_key& key);
void add_journal_events(const storage::read_txn& txn, const storage::invocation_key& key,
                        admin::invocations::details& to);
/// Such as "call Pay from order/7".
std::string describe_mail(const bots::actor_mail& mail);
std::string shown_actor_name(const storage::read_txn& txn, const permalink& bot, const permalink& user);

} // namespace signet
