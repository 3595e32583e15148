#pragma once
// HEALING: repairs or replaces a damaged store before its node starts.
//
// A row's checksum detects a flipped bit, and data read near it cannot be trusted. But the node has cast votes and
// holds entries, so it must not simply start with an empty store. The thread that detects damage records it, and the
// process restarts (storage/lmdb/damage.hpp). Log records are fetched from peers one by one and verified by the hash
// chain (storage/repair/log_repair.hpp). For other damage, the node asks whether the cluster can do without it
// (replicator::grant_leave). If so, the store is moved aside and replaced with an empty one, as `signet recover` does,
// and the leader brings it up to date. If not, the node runs on the damaged store: it never returns a damaged row, and
// asks again when it next reads one.
//
//   DATA/damaged   the damage found since the store was last intact, one line each
//   DATA/healed    the outcomes as JSON, newest last
//
// The store that was last moved aside is kept for the operator if there is enough free space.

#include "messages/admin/service_status.hpp"
#include "messages/errors.hpp"
#include "storage/setup/settings.hpp"

namespace signet {

/// Whether this node heals automatically: other nodes replicate its data, and it can restart unattended.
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
