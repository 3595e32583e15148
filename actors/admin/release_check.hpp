#pragma once
// Checks whether an invocation can continue on another release without repeating or confusing an operation.
//
// Both releases replay the journal, and the unfinished turn if it has acted outside. No request has `begun` or names a
// step, so no service is called. The results are only compared.

#include "signet/turn.hpp"
#include "storage/views/read.hpp"

#include <functional>

namespace signet {

/// Runs a request in the program of a release, with the bot's settings. Errors: behind (it is still running, so repeat
/// the check); any other has the reason in its context.
using release_runner = std::function<result<bots::turn_result>(log_index release, bots::turn_request request)>;

struct release_check {
  const storage::environment& store;
  permalink bot;
  log_index target{};
  release_runner run;

  // Errors: behind, or version_conflict with the reason why the match cannot be shown.
  status check_move(const permalink& user) const;
  status check_retry(const storage::dead_letter_found& letter) const;
};

} // namespace signet
