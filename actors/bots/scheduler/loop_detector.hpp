#pragma once
// Reports conversations whose turns keep causing their own next turn.

#include "actors/bots/scheduler/loaded_conversation.hpp"
#include "actors/bots/scheduler/unwritten_turns.hpp"

namespace signet {

class loop_detector {
public:
  explicit loop_detector(scheduler_context& context) : context_{context} {}

  void observe(const loaded_conversation& what, const ended_turn& ended);
  /// The name of a conversation that is in a loop. Empty: there is none.
  std::string find_looping() const;

private:
  struct streak {
    std::uint64_t turns = 0;
    steady_ms last{};
  };

  scheduler_context& context_;
  std::map<std::string, streak> streaks_;
};

} // namespace signet
