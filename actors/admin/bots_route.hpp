#pragma once
// BOT DESK: what an operator asks of bots, as JSON, on any node. Answers come from this node's store; orders are entries of
// the log, and answered when they are applied.
// The requests are those of messages/admin/bots.hpp.

#include "actors/bots/process/trusted_bots.hpp"
#include "messages/actors.hpp"
#include "messages/admin/bots.hpp"
#include "messages/admin/node_status.hpp"
#include "messages/envelope/key_folder.hpp"
#include "storage/lmdb/environment.hpp"

#include <caf/actor_system.hpp>
#include <functional>

namespace signet {

/// All of it outlives the route.
struct bots_route {
  caf::actor_system* system = nullptr;
  const storage::environment* store = nullptr;
  replica_actor replica;
  key_folder keys;
  caf::actor supervisor;  ///< of the bots; null: it does not run
  const trusted_bots* trusted = nullptr;
  const class query_service_handle* queries = nullptr;  ///< null: queries are refused
  /// Only answer() needs these.
  class program_uploads* uploads = nullptr;
  class release_loader* loader = nullptr;
  class replay_hosts* replays = nullptr;
  class clock_source* clock = nullptr;

  /// configuration: a request that makes no sense; not_found; what apply or the replica say.
  result<std::string> answer(const std::string& request) const;

  /// All bots at a glance, for a status: names, numbers and words of this node; nothing that a program or a user has said.
  /// "here" is null where the bot's runner does not answer at once.
  std::vector<admin::bot_overview> overview() const;
};

} // namespace signet
