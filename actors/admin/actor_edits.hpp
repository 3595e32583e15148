#pragma once
// Builds the turns with which an operator sets, deletes and calls an actor (storage/views/operator_turns.hpp).

#include "messages/admin/actors.hpp"
#include "storage/tables/tables.hpp"

namespace signet {

struct operator_target {
  const storage::read_txn& txn;
  permalink bot;
  digest by; ///< see timers::operator_order
  wall_ms now{};
};

result<bot_turn> plan_set(const operator_target& to, const admin::actors::edit_request& asked);
/// An actor with many rows takes several turns. Only the last one has a `state`.
result<bot_turn> plan_delete(const operator_target& to, const admin::actors::edit_request& asked);
/// `id`: 32 hexadecimal digits.
result<bot_turn> plan_call(const operator_target& to, const admin::actors::call_request& asked, const std::string& id);

/// Searches a bounded part of the log for the answer.
result<admin::actors::call_progress> find_call_outcome(const storage::read_txn& txn, const permalink& bot,
                                                       admin::actors::call_progress call);

} // namespace signet
