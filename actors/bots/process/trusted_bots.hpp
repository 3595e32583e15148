#pragma once
// Programs that run within the node: those that are built into it, and modules that the operator trusts as much (signet/module.hpp).

#include "messages/errors.hpp"
#include "signet/turn.hpp"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace signet {

struct trusted_bot {
  bots::program_manifest manifest;
  std::function<bots::turn_result(const bots::turn_request&)> run;  ///< thread-safe
  std::function<std::string(bytes_view state)> show_state{};                 ///< bots::show_state of its program
};
/// By name.
using trusted_bots = std::map<std::string, trusted_bot, std::less<>>;

/// The programs that every node has: "echo".
trusted_bots built_in_bots();
/// Loads shared objects for the rest of the process's life, and adds what they hold. configuration: one of them cannot be loaded, is
/// no module of a bot or one for another version of Signet, or its name is taken; says what to do next.
status load_trusted_bots(const std::vector<std::string>& files, trusted_bots& into);

} // namespace signet
