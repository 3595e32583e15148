#pragma once
// HEALING: what becomes of a damaged store, before its node runs.
//
// The problem: a bit that flips on a disk is found by a row's check, and what was read around it cannot be trusted; but
// this node has promised votes and holds entries, so it must not simply begin with an empty store. The idea: whoever
// meets damage notes it and the process begins anew (storage/lmdb/damage.hpp). Log records come back from the others
// one by one, because the chain of hashes proves them (storage/repair/log_repair.hpp). For anything else they are asked
// whether they can do without this node (replicator::grant_leave). If so the store is put aside and a blank one takes
// its place, as `signet recover` does by hand, and the leader brings it up to date. If not, the node runs on what it
// has: a damaged row is never handed out, and when it is met again the others are asked again.
//
//   DATA/damaged   what was met since the store was whole, a line each
//   DATA/healed    what became of it, JSON, the newest last
//
// The newest store that was put aside is kept for the operator, if there is room for it beside the new one.

#include "messages/admin/service_status.hpp"
#include "messages/errors.hpp"
#include "storage/setup/settings.hpp"

namespace signet {

/// Whether this node heals by itself: others hold what it holds, and it can begin anew without a person.
bool heals_itself(const node_settings& settings);

enum class healing : std::uint8_t {
  nothing,  ///< no damage was noted
  repaired, ///< log records came back from other nodes
  replaced, ///< by a blank store
  later,    ///< the store stands as it is, damaged
  stopped,  ///< SIGTERM or SIGINT came meanwhile
};
/// Before the store is opened, with both signals blocked. `unusable`: it cannot be opened as it is, so the others are
/// asked for longer; then an error says why it cannot be replaced now. io, locked.
result<healing> heal_store(const node_settings& settings, bool unusable = false);

/// For the status.
std::vector<admin::store_repair> healings_of(const std::filesystem::path& data);

} // namespace signet
