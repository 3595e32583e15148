#pragma once
// Whether a backup or a restored directory has the cluster secret that the bots in its log need.

#include "messages/envelope/keys.hpp"
#include "storage/lmdb/environment.hpp"
#include "storage/setup/cluster_keys.hpp"

#include <set>

namespace signet::cli {

/// True if the store has a bot whose identity is not derived from `secret`. A secret can be the wrong one,
/// because a single node makes a new one when it starts without any.
bool lacks_bot_secret(const storage::read_txn& txn, const std::optional<root_secret>& secret);
/// The same for the store in `data`, and the secret in `keys`.
bool lacks_bot_secret(const std::filesystem::path& data, const key_folder& keys);
/// Names the bots, and the gateway in the nodes, that `secret` cannot bring back. `own`: the keys of the store's node.
std::vector<std::string> list_lost_without(const storage::read_txn& txn, const std::optional<root_secret>& secret,
                                           const key_folder& own);
/// Replaces a wrong secret in `keys` with the candidate that all bots need, if there is one.
status install_bot_secret(const std::filesystem::path& data, const key_folder& keys,
                          const std::set<digest>& candidates);

} // namespace signet::cli
