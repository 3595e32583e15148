#pragma once
// The timers of steps that are due. They are not tasks of their conversation, because its other work must not wait for
// them: step_runner takes the attempts, and an outcome is offered only while its wait lasts.

#include "actors/bots/records/step_timers.hpp"
#include "actors/bots/scheduler/loaded_conversation.hpp"

#include <set>
#include <unordered_map>

namespace signet {

/// Whether the conversation is in the wait to which the step belongs.
bool awaits_step(const loaded_conversation& where, const step_id& step);

class due_steps {
public:
  struct timer {
    step_id step;
    wall_ms due{};
    bool is_handled = false; ///< by a turn that is not durable yet
  };
  using timer_map = std::map<timer_name, timer>;

  /// Has no effect if the timer is known.
  void add(const permalink& user, const timer_name& name, wall_ms due);
  void remove(const permalink& user, const timer_name& name);
  void clear() { timers_.clear(); }
  /// An outcome counts from the end of its turn.
  void follow_ended(const bot_turn& turn);
  /// An attempt counts only when it is durable.
  void follow_durable(const bot_turn& turn, wall_ms now);

  const timer_map& of(const permalink& user) const;
  std::size_t conversations() const { return timers_.size(); }
  /// The earliest outcome that the conversation waits for.
  std::optional<bot_cause> next_outcome(const permalink& user, const loaded_conversation& where) const;

  /// Asks step_runner to look at a conversation, if it has such timers.
  void mark_changed(const permalink& user);
  std::set<permalink> take_changed() { return std::exchange(changed_, {}); }

private:
  std::unordered_map<permalink, timer_map, id_hash> timers_;
  std::set<permalink> changed_;
};

inline bot_cause cause_of_timer(timer_name name, wall_ms due) {
  return {.what = bot_cause::kind::timer, .timer = std::move(name), .due = due, .seal = {}};
}

} // namespace signet
