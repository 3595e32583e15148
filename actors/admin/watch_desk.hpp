#pragma once
// WATCH DESK: who may watch the cluster over MQTT, as an operator says it, as JSON, on any node. A grant is an entry of the log, signed
// by the node at which it was given, and answered when it is applied.
// The requests are those of messages/admin/watchers.hpp.

#include "messages/actors.hpp"
#include "messages/envelope/keys.hpp"
#include "storage/lmdb/environment.hpp"

#include <caf/fwd.hpp>

namespace signet {

inline constexpr std::uint64_t grant_days_max = 365;

/// All of it outlives the desk. One thread at a time.
struct watch_desk {
  caf::actor_system* system = nullptr;
  const storage::environment* store = nullptr;
  replica_actor replica;
  const signing_key* key = nullptr;  ///< the node's
  const clock_source* clock = nullptr;

  /// configuration: a request that makes no sense; not_found; what apply or the replica say.
  result<std::string> answer(const std::string& request) const;
};

} // namespace signet
