#pragma once
// What the scheduler holds in memory for a conversation or an actor. It can all be read from the store again.

#include "actors/bots/scheduler/scheduler_context.hpp"
#include "actors/bots/scheduler/turn_state.hpp"

#include <deque>
#include <map>

namespace signet {

/// The kind in KIND/KEY. It is empty for the conversation with a person.
inline std::string_view kind_of(std::string_view actor) { return actor.substr(0, actor.find('/')); }
/// Whether the cause is a pending timer, and not the retry of a dead letter.
inline bool is_timer(const bot_cause& cause) { return cause.what == bot_cause::kind::timer && cause.letter == 0; }
/// The retry of a dead letter or an operator's call. Somebody waits for it, so it comes before other tasks.
inline bool is_from_operator(const bot_cause& cause) { return cause.letter != 0 || cause.timer.is_operator_call(); }
/// Whether the turn replaces or removes the timer of this cause.
bool changes_timer(const bot_turn& turn, const bot_cause& cause);

/// No mail up to `after` is one of these signals.
struct signal_cursor {
  awaited_signals signals{};
  mail_place after{};
  std::size_t skipped = 0;
};

/// How far task_reader has read the store for a conversation.
struct task_cursors {
  inbox_position message{};
  mail_place mail{}, answer{.answers = true};
  mail_place answer_done{.answers = true}; ///< the newest answer whose turn has ended
  std::uint64_t presence_done = 0;         ///< the newest change of presence whose turn has ended
  bool may_have_inputs = true;             ///< behind `message` or `mail`
  bool may_have_presence = true;
  bool has_taken_signals = false; ///< so the store may list mail behind `mail` that was handled
  signal_cursor signal{};
};

/// What retry_schedule knows about the failed attempts of the current turn.
struct retry_history {
  std::uint32_t outages = 0; ///< these failures use up no attempts
  std::string outage{};      ///< the effect or request whose service is unavailable
  steady_ms not_before{};    ///< from the service's Retry-After
};

/// What work_finder knows about a conversation that it has admitted.
struct admission_ticket {
  bool is_counted = true;        ///< towards the limit of its kind
  bool has_unread_tasks = false; ///< it was unloaded with due timers, seals or retries, which waited behind a call
};

struct loaded_conversation {
  storage::conversation_row ahead;  ///< after all turns that have ended, whether or not they are durable
  bot_party party;                  ///< likewise. `answered`: the store may hold answers behind `cursors.answer`
  std::optional<bot_memory> memory; ///< the state after those turns; nothing: the store has it
  std::size_t unwritten = 0;        ///< turns and checkpoints that are not durable yet

  turn_state state;
  std::deque<bot_cause> tasks;
  std::map<timer_name, wall_ms> timers; ///< those in `tasks`, and when they became due: there may be thousands
  std::optional<bot_cause> resumption;  ///< a signal or the outcome of a step, which comes before `tasks`
  task_cursors cursors;
  retry_history retries;
  admission_ticket admission;

  /// A conversation that may have ended a process runs alone. It is preempted at most once in an attempt.
  enum class isolation_level : std::uint8_t { shared, isolated, preempted };
  isolation_level isolation = isolation_level::shared;
  bool is_erased = false;             ///< it was reloaded after its user was erased
  bool may_have_cancellations = true; ///< false: none of its rows records one
  bool has_unwritten_letter = false;  ///< a cancellation must find that letter in the store
  bool has_unwritten_signal = false;  ///< a callback has been accepted, and must win over the deadline

  /// Whether ahead.cause comes before everything else, because its turn has failed or acted.
  bool is_bound() const { return ahead.attempts > 0 || party.work.begun; }
  bool is_isolated() const { return isolation != isolation_level::shared; }
  void isolate() { isolation = std::max(isolation, isolation_level::isolated); }
  bool has_other_tasks_than_timers() const { return tasks.size() > timers.size(); }
  /// While a conversation calls, it handles only causes for which this is true.
  bool ends_call(const bot_cause& cause) const;
  bool takes_answers() const;
  /// Whether its first task can run although it is paused, or stopped at a dead letter.
  bool has_task_of_operator() const;
  /// Whether its next turn can start now.
  bool may_run(const scheduler_context& context) const;

  /// Applies a turn or checkpoint that is not durable yet, as the store will.
  void follow_turn(const scheduler_context& context, const bot_turn& turn);
  /// Takes over what an operator has changed of the unfinished work. The rest is ahead of the store.
  /// The run of a killed turn no longer counts afterwards.
  void follow_orders(const bot_party& in_store);

private:
  void remove_tasks_of(const bot_turn& turn);
  void follow_calls(const scheduler_context& context, const bot_turn& turn);
};

} // namespace signet
