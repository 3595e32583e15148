#pragma once
// A wait during which an actor handles only what can end it. The timer for its deadline stores it.

#include "actor_rules.hpp"
#include "messages/entries/entries.hpp"

namespace signet {

/// The tells and calls that resume a wait.
struct awaited_signals {
  std::vector<std::string> types{};
  std::vector<std::string> senders{}; ///< the other bots that may send them
  bool operator==(const awaited_signals&) const = default;

  /// A call whose deadline has passed is no signal.
  bool include(const bots::actor_mail& mail, wall_ms now) const;
};

struct blocking_wait {
  wall_ms deadline{};
  /// The length of the journal when the wait began, which tells its steps from those of other waits. A turn that keeps
  /// the wait does not change it. 0: the handler is not resumable, and so has no steps.
  std::uint32_t number = 0;
  awaited_signals signals{};
  std::vector<std::string> callees{}; ///< BOT/KIND/KEY, with an empty BOT for the same one

  std::vector<bots::actor_address> callee_addresses(const std::string& own_bot) const;
};

/// Of a result that suspends. Nothing: it waits for a person.
std::optional<blocking_wait> wait_of_result(const bots::turn_result& result, std::uint32_t number);

/// Callees that do not fit are left out. A cycle through those lasts until a deadline.
bot_timer encode_wait(const blocking_wait& wait);
blocking_wait decode_wait(wall_ms due, bytes_view payload);

} // namespace signet
