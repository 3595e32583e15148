#pragma once
// What an operator can do with a dead letter, and the orders that do it.

#include "actors/admin/release_check.hpp"
#include "messages/admin/invocations.hpp"
#include "messages/entries/entries.hpp"

namespace signet {

/// Of the call that has started the invocation of a letter.
enum class caller_state : std::uint8_t {
  none, ///< no call has started it, or it has answered before it failed
  waits,
  moved_on,
};
caller_state find_caller_state(const storage::read_txn& txn, const permalink& bot,
                               const storage::dead_letter_found& letter);

/// For the letter of a step.
bool is_step_awaited(const storage::read_txn& txn, const permalink& bot, const storage::dead_letter_row& letter);

/// Why no retry can run a handler or a step for this dead letter. Nothing: a retry can.
std::optional<std::string> find_retry_error(const storage::environment& store, const permalink& bot,
                                            const storage::dead_letter_found& letter);
/// Why only a forced retry runs it. Nothing: a plain one does.
std::optional<std::string> find_need_for_force(const storage::environment& store, const permalink& bot,
                                               const storage::dead_letter_found& letter);

admin::invocations::letter_choices find_letter_choices(const storage::environment& store, const permalink& bot,
                                                       const storage::dead_letter_found& letter);

struct retry_request {
  bool cancels = false; ///< the handler is to compensate, and not to continue
  bool is_forced = false;
};
/// The orders for a retry on the release `with.target`, in their order. Errors: configuration (it is not possible),
/// not_authorized (it needs force), and those of release_check.
result<std::vector<bot_order_given>> plan_retry(const release_check& with, const storage::dead_letter_found& letter,
                                                const retry_request& asked);
bot_order_given plan_drop(const storage::read_txn& txn, const permalink& bot, std::uint64_t letter);

} // namespace signet
