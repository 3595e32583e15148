#pragma once
// HISTORY: a conversation of a bot as the log tells it: each turn's request, exactly as its program got it, and what came of
// it. For replays: the same program must do the same again.

#include "messages/entries/entries.hpp"
#include "signet/turn.hpp"
#include "storage/lmdb/environment.hpp"

#include <functional>
#include <memory>
#include <optional>

namespace signet {

struct past_turn {
  log_index index{};            ///< of its entry
  log_index release{};          ///< of the program that ran it
  bots::turn_request request;   ///< with the answers of all its outside calls, so that none is made again
  bots::turn_result result;     ///< without a trace; `error` of failed and set-aside turns
  std::uint32_t attempts = 1;   ///< after which it was set aside, or done
};

/// Every turn that is done or set aside, oldest first, from the log alone; `visit` returns false to end. Failed attempts that
/// were followed by others are left out. Reads the whole log once; holds a read transaction for some thousand entries at a
/// time. Throws storage_failure. Returns how many turns it has left out because they had no handler.
std::uint64_t visit_conversation(const storage::environment& store, const permalink& bot, const permalink& user,
                                 const std::function<bool(const past_turn&)>& visit);

/// What a bot ran then. The views hold only the newest releases (storage/views/bots.hpp), the log holds all.
struct past_release {
  std::string manifest;
  std::shared_ptr<const bytes> program;  ///< null: built into the node
};
/// `release`: index of a deployment. Nothing: the log holds none there, or not all of its program. May read the whole log once.
/// Throws storage_failure.
std::optional<past_release> find_past_release(const storage::environment& store, log_index release);

} // namespace signet
