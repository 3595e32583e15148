#pragma once
// Finds the answers to callback URLs that are still in the bot's inbox, for example after a pause.
// They have been acknowledged, so the timeout of a wait must not overtake them.

#include "actors/bots/scheduler/scheduler_context.hpp"

#include <map>

namespace signet {

class queued_callbacks {
public:
  explicit queued_callbacks(const scheduler_context& context) : context_{context} {}

  /// Whether an answer arrived before this callback expired, and is about to be forwarded to its actor.
  bool has_answer(const bot_reads::due& callback);
  void clear();

private:
  struct answer {
    permalink sender;
    inbox_position position;
    wall_ms arrival;
  };

  void read_new_messages();
  void read_queue(const permalink& sender, inbox_position end);
  bool is_queued(const answer& what) const;
  bool is_blocked(const permalink& sender) const;

  const scheduler_context& context_;
  inbox_position read_{};
  std::multimap<std::string, answer> answers_; // by the name of the callback's timer
};

} // namespace signet
