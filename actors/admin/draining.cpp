#include "actors/admin/draining.hpp"

#include "actors/listeners/client_listeners.hpp"
#include "storage/cluster/replicator.hpp"

#include <caf/scoped_actor.hpp>
#include <thread>

namespace signet {
namespace {

/// A turn that is cut short runs again elsewhere, and repeats the effect that it was making.
void finish_running_turns(const running_node& at, caf::scoped_actor& self) {
  using namespace std::chrono_literals;
  auto busy = at.bot_runners.all();
  const auto until = std::chrono::steady_clock::now() + drain_timeout;
  for (auto pause = 0ms; !busy.empty() && std::chrono::steady_clock::now() < until; pause = 10ms) {
    std::this_thread::sleep_for(pause);
    std::erase_if(busy, [&](const caf::actor& runner) {
      bool is_done = true;
      self->request(runner, status_timeout, drain_atom_v)
          .receive([&](bool is_idle) { is_done = is_idle; }, [](const caf::error&) {});
      return is_done;
    });
  }
}

} // namespace

void drain(const running_node& at) {
  using namespace std::chrono_literals;
  constexpr auto hand_over_timeout = 2s, disconnect_timeout = 2s;
  caf::scoped_actor self(at.system);
  const auto ask = [&](const char* id, std::chrono::seconds timeout, auto what) {
    if (const auto handle = at.child(id))
      self->request(handle, timeout, what).receive([] {}, [](const caf::error&) {});
  };
  const auto open = at.listeners.standing();
  if (open)
    open->stop_accepting();
  finish_running_turns(at, self);
  if (at.peers)
    ask("replica", hand_over_timeout, hand_over_asked{});
  ask("sessions", disconnect_timeout, drain_atom_v);
  // Goodbyes may still be on their way out.
  for (int i = 0; open && open->connections() > 0 && i < 30; ++i)
    std::this_thread::sleep_for(50ms);
  ask("cursors", drain_timeout, drain_atom_v);
  ask("security", drain_timeout, drain_atom_v);
  // Commands that read the stopped store see only what is applied. A notice of the last commit may still be due.
  if (at.peers)
    std::this_thread::sleep_for(std::chrono::milliseconds{2 * storage::commit_notice_delay_ms});
}

} // namespace signet
