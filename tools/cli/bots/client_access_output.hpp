#pragma once
// Tells the operator what a release opens to clients.

#include "signet/turn.hpp"
#include "tools/cli/bots/bot_asking.hpp"

namespace signet::cli::of_bots {

/// The names of the manifest that stand for no identity yet.
std::vector<std::string> find_unbound_clients(const bot_flags& flags, const bots::program_manifest& manifest);
/// Prints nothing if every kind is closed.
void print_client_access(const bot_flags& flags, const bots::program_manifest& manifest);

} // namespace signet::cli::of_bots
