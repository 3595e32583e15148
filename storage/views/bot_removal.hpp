#pragma once
// REMOVAL of a bot, from feature level 3 on.
//
// The first order stops the bot, and from then on nothing is accepted for it. Each order deletes a bounded part of its
// data, and its releases go last. The identity, the owner and the numbers of the turns remain, so that a later
// deployment of the name continues its lanes.

#include "storage/tables/tables.hpp"

namespace signet::storage {

bool is_removed_bot(const read_txn& txn, const permalink& who);
/// Whether more orders are needed.
bool is_removal_unfinished(const read_txn& txn, const permalink& bot);
void remove_bot(write_txn& txn, const permalink& bot, bot_row& row);

/// What a removal would delete.
struct bot_holdings {
  std::uint64_t messages = 0, mail = 0, timers = 0, invocations = 0, dead_letters = 0, states = 0, rows = 0,
                settings = 0, releases = 0;
};
bot_holdings count_holdings(const read_txn& txn, const permalink& bot);

} // namespace signet::storage
