#pragma once
// The turns and checkpoints that have ended and are not durable yet, in the order in which they go into the log.

#include "actors/bots/records/turn_checkpoints.hpp"
#include "actors/bots/records/unwritten_rows.hpp"
#include "actors/bots/scheduler/scheduler_context.hpp"

#include <deque>

namespace signet {

struct ended_turn {
  bot_turn turn;
  std::vector<bots::outgoing> messages;
  std::size_t size_bytes = 0;
  // As they were before the results were moved to rows, because apply may refuse the turn.
  std::optional<turn_checkpoints> checkpoints{}; ///< nothing: it is a checkpoint, or no handler has run
  std::vector<bot_outside_call> results{};
  bool can_wait = false; ///< for more turns of a backlog, to share their commit
  steady_ms ended_at{};
};

class unwritten_turns {
public:
  explicit unwritten_turns(const scheduler_context& context) : context_{context} {}

  const std::deque<ended_turn>& all() const { return turns_; }
  /// Then no new turn starts.
  bool is_full() const {
    return turns_.size() >= context_.rules.unwritten_max || size_bytes_ >= context_.rules.unwritten_bytes_max;
  }
  const unwritten_rows& rows() const { return rows_; }
  /// The rows of the store, with the changes of these turns.
  row_scan rows_of(const permalink& user) const;

  /// The store still lists a cause whose turn is not durable yet, and a timer that such a turn has changed.
  bool has_handled(const permalink& user, const bot_cause& cause) const;
  /// When they are to be proposed. The outcome of a step waits briefly, so that it shares a commit with the turn that
  /// it causes. So do turns that can wait, while many conversations are `ready`, because more turns will follow.
  /// Continued steps wait in the same way, while they are fewer than the `quick_steps` that are about to end.
  /// So do all turns, more briefly, while they are fewer than the `quick_turns`.
  steady_ms write_at(std::size_t ready, std::size_t quick_steps, std::size_t quick_turns) const;

  const ended_turn& push(ended_turn ended);
  ended_turn pop();
  /// Removes the turns of this user from the position `from` on.
  void remove(const permalink& user, std::size_t from);
  /// The answers of this turn then go through the mailboxes of their clients.
  void remove_replies_of(std::size_t at);
  void clear();

private:
  const scheduler_context& context_;
  std::deque<ended_turn> turns_;
  std::size_t size_bytes_ = 0;
  unwritten_rows rows_;
};

} // namespace signet
