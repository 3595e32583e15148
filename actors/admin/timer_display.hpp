#pragma once
// How operators see timers, including those that the node sets for itself.

#include "messages/admin/bots.hpp"
#include "storage/views/read.hpp"

namespace signet {

/// The stored names of the node's timers are long and padded.
std::string shown_timer_name(const timer_name& name);
/// The first 100 timers of a conversation or actor by name, and the first 100 of its delayed tells.
void add_timers(const storage::read_txn& txn, const permalink& bot, const permalink& user,
                admin::bots::conversation_state& to);

} // namespace signet
