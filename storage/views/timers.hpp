#pragma once
// The rows of a bot's timers. Each timer is in two tables, and can have a row of its actor that tells its origin.

#include "messages/entries/entries.hpp"
#include "storage/tables/tables.hpp"

namespace signet::storage {

/// The timer must not be set.
void put_timer(write_txn& txn, const permalink& bot, const permalink& user, const bot_timer& timer);
/// `keeps_origin`: it becomes a dead letter, whose retry will need that row.
void erase_timer(write_txn& txn, const permalink& bot, const permalink& user, const timer_name& name,
                 bool keeps_origin = false);
void erase_timer_origin(write_txn& txn, const permalink& bot, const permalink& user, const timer_name& name,
                        wall_ms due);
/// Removes the timer of this cause, and returns its payload.
bytes take_timer(write_txn& txn, const permalink& bot, const bot_turn& turn);

} // namespace signet::storage
