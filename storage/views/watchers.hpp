#pragma once
// WATCHERS: what apply makes of a grant. Called within its transaction: a function of (state, entry).

#include "messages/entries/entries.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet::storage {

/// ok, also if it stands already; bad_signature; unknown_identity (the watcher is not published here); not_found (nothing to
/// revoke); version_conflict (its step is not the next one: somebody else was faster, or it is old); malformed (it would end
/// before it begins); too_large (it would last longer than grant_ms_max).
ec take_grant(write_txn& txn, log_index index, wall_ms now, const cluster_id& cluster, const watch_grant& what);

/// Without the name of a bot, it is the grant for status and metrics.
std::optional<bot_grant_row> find_grant(const read_txn& txn, const bot_grant_key& which);
/// Of this identity, or of all. Expired and revoked ones are included.
std::vector<std::pair<bot_grant_key, bot_grant_row>> read_bot_grants(const read_txn& txn, const permalink& who = {});

} // namespace signet::storage
