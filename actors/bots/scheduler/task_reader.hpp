#pragma once
// Reads the tasks of one conversation from the store, and orders them. Messages, mail and timers are handled in the
// order in which they became due.

#include "actors/bots/scheduler/loaded_conversation.hpp"
#include "actors/bots/scheduler/unwritten_turns.hpp"

namespace signet {

class task_reader {
public:
  task_reader(const scheduler_context& context, const unwritten_turns& unwritten)
      : context_{context}, unwritten_{unwritten} {}

  /// Reads more tasks if few are left, and puts first what must come first. `with_timers`: also reads its due timers.
  void refill(const permalink& user, loaded_conversation& to, bool with_timers) const;
  /// Adds a timer, a seal or a retry, unless it is known or was handled.
  void insert_task(const permalink& user, loaded_conversation& to, bot_cause cause) const;
  /// Chooses between the earliest timer and the earliest message or mail, just before a turn starts.
  void order_tasks(const permalink& user, loaded_conversation& what, bool has_unread_timers) const;

private:
  void read_inputs(const permalink& user, loaded_conversation& to) const;
  bool read_mail(const permalink& user, loaded_conversation& to, mail_place& read) const;
  void read_timers(const permalink& user, loaded_conversation& to) const;
  void add_answers(const permalink& user, loaded_conversation& to) const;
  void add_presence(const permalink& user, loaded_conversation& to) const;

  const scheduler_context& context_;
  const unwritten_turns& unwritten_;
};

} // namespace signet
