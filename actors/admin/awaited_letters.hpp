#pragma once
// Finds the dead letters for which a suspended invocation waits: those of its steps, and those of its callees.

#include "actors/bots/scheduler/bot_ports.hpp"
#include "messages/admin/invocations.hpp"

namespace signet {

/// Oldest first.
std::vector<std::uint64_t> find_letters_of_invocation(const storage::read_txn& txn, const permalink& bot,
                                                      const permalink& user, std::uint64_t invocation);
/// `party` waits for steps or calls. The letter of a step also gives the entry its last failure.
void add_awaited_letters(const storage::read_txn& txn, const storage::invocation_key& key, const bot_party& party,
                         admin::invocations::entry& to);

} // namespace signet
