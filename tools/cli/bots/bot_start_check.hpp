#pragma once
// Checks that the program of a release starts on the leader. Other nodes use the report that the leader sends them.

#include "tools/cli/bots/bot_asking.hpp"

namespace signet::cli::of_bots {

struct start_check {
  bool is_checked = false; ///< false if this node has no report from the leader
  std::string trouble{};   ///< why the release does not start

  int exit_code() const { return trouble.empty() ? exit_good : exit_refused; }
};

/// Waits up to about 70 seconds.
start_check check_start(const bot_flags& flags, std::uint64_t release);
/// Prints nothing if the release has started.
void print_start_problem(const bot_flags& flags, const start_check& check);
/// Whether the leader reports that the last failure of the bot was that of its process.
bool has_process_failed(const admin::bots::description& bot);

} // namespace signet::cli::of_bots
