#pragma once
// Answers the admin requests of identities that have a grant, and records them as security events. It has threads of
// its own, so they never delay an operator on the node.

#include "actors/admin/running_node.hpp"
#include "actors/requests/remote_command.hpp"

namespace signet {

class remote_commands {
public:
  /// Serves the handle until it is destroyed.
  remote_commands(const running_node& at, remote_command_handle& handle);
  ~remote_commands();

private:
  struct state;
  std::unique_ptr<state> state_;
};

} // namespace signet
