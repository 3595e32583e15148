#pragma once
// SIGNAL BOARD: who is attached here now, for what is passed on and never stored (docs/protocol.md, 17.2). Thread-safe.

#include "messages/ids.hpp"

#include <caf/actor_addr.hpp>
#include <functional>
#include <map>
#include <mutex>

namespace signet {

class signal_board {
public:
  /// `to_other_nodes` gets what their pass_on() takes.
  explicit signal_board(std::function<void(bytes_view)> to_other_nodes = {})
      : to_other_nodes_{std::move(to_other_nodes)} {}

  using subscription = std::multimap<permalink, caf::actor_addr>::iterator;
  subscription subscribe(const permalink& who, caf::actor_addr session);
  void unsubscribe(subscription which);

  void send(const permalink& to, bytes_view payload);
  /// The same for the topic `progress`.
  void send_progress(const permalink& to, bytes_view payload);
  /// permalink ‖ payload, for the sessions of this node.
  void pass_on(bytes_view signal);

private:
  std::function<void(bytes_view)> to_other_nodes_;
  std::mutex mutex_;
  std::multimap<permalink, caf::actor_addr> subscribers_;
};

} // namespace signet
