#pragma once
// BOT DESK: what an operator asks of bots, as JSON, on any node. Answers come from this node's store; orders are entries of
// the log, and answered when they are applied. What a program has said itself only the node knows that runs it.
//
//   {"do":"list"}                                     all bots
//   {"do":"show"|"releases"|"tail", "bot":NAME}
//   {"do":"conversation", "bot":NAME, "user":HEX}     where it stands, its timers, and in "state" what the bot remembers: JSON, or
//                                                   {"$bytes":BASE64URL}; then "shown" is what a program within the node
//                                                   says of them. Other programs show them themselves: tools/cli asks them
//   {"do":"dead-letters", "bot":NAME, "from":N}       at most 100 at once
//   {"do":"pause"|"resume", "bot":NAME, "user":HEX}   without user: the whole bot
//   {"do":"retry"|"drop", "bot":NAME, "letter":N}
//   {"do":"store", "program":HEX, "size":N, "part":N, "data":BASE64URL}
//   {"do":"deploy", "bot":NAME, "program":HEX, "manifest":TEXT, "allow_network":BOOL, SIGNED}
//   {"do":"release", "bot":NAME, "index":N, SIGNED}   run an earlier deployment again; without index: the one before
//   {"do":"program", "bot":NAME, "part":N}            of the one that runs; empty behind the last
//   {"do":"actors"|"settings"|"configure", "bot":NAME, …}   see actor_queries.hpp
//   {"do":"hand-over", "bot":NAME, "user":HEX}        the bot belongs to this identity; without user: to those who run the cluster
// SIGNED: "step":N, "signer":HEX, "signature":HEX, of the owner. Without a signer the node signs for those who run the cluster: only
// they can ask it. "show" names the newest "step"; version_conflict: this node had not heard of it yet, or somebody was faster.

#include "actors/bots/trusted_bots.hpp"
#include "messages/actors.hpp"
#include "messages/envelope/key_folder.hpp"
#include "storage/lmdb/environment.hpp"

#include <caf/actor_system.hpp>
#include <functional>
#include <nlohmann/json_fwd.hpp>

namespace signet {

/// All of it outlives the desk. One thread at a time.
struct bot_desk {
  caf::actor_system* system = nullptr;
  const storage::environment* store = nullptr;
  replica_actor replica;
  key_folder keys;
  caf::actor supervisor;  ///< of the bots; null: it does not run
  const trusted_bots* trusted = nullptr;

  /// configuration: a request that makes no sense; not_found; what apply or the replica say.
  result<std::string> answer(const std::string& request) const;

  /// All bots at a glance, for a status: names, numbers and words of this node; nothing that a program or a user has said.
  /// "here" is null where the bot's runner does not answer at once.
  nlohmann::json overview() const;
};

} // namespace signet
