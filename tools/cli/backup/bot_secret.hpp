#pragma once
// Whether a backup or a restored directory has the cluster secret that the bots in its log need.

#include "messages/envelope/keys.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet::cli {

/// True if the store has bots, and none of their identities is derived from `secret`. A secret can be the wrong one,
/// because a single node makes a new one when it starts without any.
bool lacks_bot_secret(const storage::read_txn& txn, const std::optional<root_secret>& secret);

} // namespace signet::cli
