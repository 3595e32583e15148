#pragma once
// The seals that conversations of bots have asked for and have not been given yet.

#include "messages/entries/entries.hpp"
#include "storage/tables/tables.hpp"

namespace signet::storage {

/// A turn that counts wants seals; the first of its messages is leaf `first_leaf` of this entry.
void ask_for_seals(write_txn& txn, log_index index, const permalink& bot, const bot_turn& turn,
                   std::uint32_t first_leaf);
/// Whether this conversation still waits to be told of that seal, and it is there.
bool waits_for_seal(const read_txn& txn, const permalink& bot, const permalink& user, const sealed_place& seal);
void end_seal(write_txn& txn, const permalink& bot, const permalink& user, const sealed_place& seal);
/// All that this conversation still waits for.
void cancel_seals(write_txn& txn, const permalink& bot, const permalink& user);

/// What this bot is to be told of, behind `from`, oldest first, at most `max`.
std::vector<bot_seal_found> read_bot_seals(const read_txn& txn, const permalink& bot,
                                           const std::optional<bot_seal_found>& from, std::size_t max);
/// Whether something it wants sealed is not covered by a tree head yet.
bool waits_for_tree_head(const read_txn& txn, const permalink& bot);

} // namespace signet::storage
