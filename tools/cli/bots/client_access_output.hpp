#pragma once
// Tells the operator what a release opens to clients.

#include "signet/turn.hpp"
#include "tools/cli/bots/bot_asking.hpp"

namespace signet::cli::of_bots {

/// The names of the manifest that stand for no identity yet.
std::vector<std::string> find_unbound_clients(const bot_flags& flags, const bots::program_manifest& manifest);
/// The entries that `current` restricts, and that `earlier` opens to a client who cannot use them now. A type that
/// `current` does not mention does not count, because it may be gone instead of closed.
std::vector<std::string> find_reopened_entries(const bots::program_manifest& current,
                                               const bots::program_manifest& earlier);
/// Warns of a binding whose name the current release does not use, and of a setting that has the name of a client.
void warn_of_misplaced_names(const bot_flags& flags, const admin::bots::configure_request& request);
/// Prints nothing if every kind is closed.
void print_client_access(const bot_flags& flags, const bots::program_manifest& manifest);

inline bool is_open_to_clients(const bots::program_manifest& manifest) {
  return !manifest.open_to_clients.empty() || !manifest.open_to_named_clients.empty();
}

} // namespace signet::cli::of_bots
