#pragma once
// Moves pinned invocations, and says which ones stay on a release. For `signet bot move`, `rollback` and `deploy`.

#include "tools/cli/bots/bot_asking.hpp"

namespace signet::cli::of_bots {

struct move_outcome : admin::bots::moved_invocations {
  std::optional<error> failure{}; ///< that has ended the move early
};
/// Repeats the request until the node has checked every invocation.
move_outcome move_pinned(const bot_flags& flags, admin::bots::move_request request);
/// On standard error.
void report_refused_moves(const move_outcome& outcome);
void print_moved(const move_outcome& outcome);
nlohmann::json json_of_move(const move_outcome& outcome);

/// The releases other than the current one to which invocations are pinned.
result<std::vector<admin::bots::release_entry>> find_other_pins(const bot_flags& flags);
/// Names the invocations that stay on this release, and the command that moves them.
void print_staying(const bot_flags& flags, const admin::bots::release_entry& release);

} // namespace signet::cli::of_bots
