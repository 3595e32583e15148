#include "actors/session/signal_board.hpp"

#include "actors/session/messages.hpp"

#include <caf/send.hpp>

namespace signet {

signal_board::subscription signal_board::subscribe(const permalink& who, caf::actor_addr session) {
  const std::lock_guard lock{mutex_};
  return subscribers_.emplace(who, std::move(session));
}

void signal_board::unsubscribe(subscription which) {
  const std::lock_guard lock{mutex_};
  subscribers_.erase(which);
}

void signal_board::send(const permalink& to, bytes_view payload) {
  auto signal = to_bytes(to.view());
  append(signal, payload);
  pass_on(signal);
  if (to_other_nodes_)
    to_other_nodes_(signal);
}

void signal_board::pass_on(bytes_view signal) {
  if (signal.size() < permalink::size)
    return;
  std::vector<caf::actor> sessions; // outlives the lock: the last handle of a session makes it get up
  {
    const std::lock_guard lock{mutex_};
    for (auto [at, end] = subscribers_.equal_range(*permalink::from(signal.first(permalink::size))); at != end; ++at)
      sessions.push_back(caf::actor_cast<caf::actor>(at->second));
  }
  for (const auto& each : sessions)
    caf::anon_send(each, service_reply{role_of("signet/v1/signal"), to_bytes(signal.subspan(permalink::size)), false});
}

} // namespace signet
