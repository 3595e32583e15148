#pragma once
// What operators see of invocations and of the removal of a bot, as JSON.

#include "storage/views/read.hpp"

#include <nlohmann/json.hpp>

namespace signet {

/// Adds "pinned", a number, and "pinned_actors", the first names, to each of these releases.
void show_pins(const storage::read_txn& txn, const permalink& bot, nlohmann::json& releases);
/// How many invocations a move to `target` would move. Zero `user` and `from` stand for all.
std::size_t count_movable(const storage::read_txn& txn, const permalink& bot, const permalink& user, log_index from,
                          log_index target);
/// Adds "invocation" to a conversation that is suspended or has begun a turn.
void show_invocation(const storage::read_txn& txn, const permalink& bot, const permalink& user,
                     nlohmann::json& conversation);
/// Adds "steps", "awaited" (what the last steps waited for) and "can_retry" to a dead letter.
void show_progress_of_letter(const storage::read_txn& txn, const permalink& bot,
                             const storage::dead_letter_found& found, nlohmann::json& letter);
/// What a removal would delete.
nlohmann::json show_holdings(const storage::read_txn& txn, const permalink& bot);

} // namespace signet
