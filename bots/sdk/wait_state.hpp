#pragma once
// What the handles of signet/wait.hpp name. A replay creates the same waits in the same order.

#include "signet/parcel.hpp"

#include <chrono>

namespace signet::bots {

struct wait_state {
  /// A question is the timeout of c.ask.
  enum class kind : std::uint8_t { call, sleep, all, first, question };
  enum class phase : std::uint8_t { created, waiting, succeeded, refused, late, cancelled };

  kind what = kind::call;
  std::chrono::milliseconds duration{}; ///< of a sleep, or the `within` of a call
  actor_mail call{};
  std::vector<std::size_t> members{}; ///< of a group
  std::optional<std::chrono::milliseconds> timeout{};

  phase stands = phase::created;
  wall_ms ends{};                     ///< of a call or a sleep that has started
  const actor_mail* answer = nullptr; ///< to the call, or the refusal that a group throws; in a request of the course
  std::size_t winner = 0;             ///< of `first`
};

/// Throws the call_failed of a wait that has not succeeded, or error if it was not awaited.
void throw_failure_of(const wait_state& wait);

} // namespace signet::bots
