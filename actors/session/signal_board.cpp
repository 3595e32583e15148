#include "actors/session/signal_board.hpp"

#include "actors/session/messages.hpp"

#include <caf/send.hpp>

namespace signet {
namespace {

/// It precedes the payload between nodes. That of a signal is a JSON object.
constexpr std::string_view progress_mark = "p";

} // namespace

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

void signal_board::send_progress(const permalink& to, bytes_view payload) {
  send(to, as_bytes(std::string{progress_mark}.append(as_text(payload))));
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
  const bool is_progress = as_text(signal.subspan(permalink::size)).starts_with(progress_mark);
  const auto role = role_of(is_progress ? "signet/v1/progress" : "signet/v1/signal");
  const auto payload = signal.subspan(permalink::size + (is_progress ? progress_mark.size() : 0));
  for (const auto& each : sessions)
    caf::anon_send(each, service_reply{role, to_bytes(payload), false});
}

} // namespace signet
