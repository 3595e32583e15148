#pragma once
// The turn that the outcome of a step causes, when the program runs it at once in the handler that has run the step.
//
// The node offers that turn with the step, and decides afterwards whether it counts. Until then nothing is reserved, so
// a cancellation or a deadline can take its number. Discarding it is always safe: it has had no means to act outside,
// and the outcome then causes an ordinary turn.

#include "actors/bots/scheduler/conversation_queue.hpp"

namespace signet {

class step_continuation {
public:
  /// For an attempt that is about to start with this order, to which it adds the turn. Null: none is offered.
  static std::unique_ptr<step_continuation> offer(scheduler_context& context, conversation_queue& queue,
                                                  const permalink& user, const bot_cause& cause,
                                                  const stored_attempt& attempt, run_bot_step& order);

  step_continuation(turn_in_progress what, bots::turn_request offered)
      : what_{std::move(what)}, offered_{std::move(offered)} {}

  /// Of the request for the turn.
  std::uint64_t id() const { return what_.id; }
  void take_result(bots::turn_result result) { result_ = std::move(result); }
  /// Ends the turn, which then records the step too. False: it is discarded, and the log is unchanged.
  bool end_turn(scheduler_context& context, conversation_queue& queue, const bots::turn_result& of_step);

private:
  bool has_plain_result() const;
  bool is_still_next(scheduler_context& context, const loaded_conversation& where) const;

  turn_in_progress what_;
  bots::turn_request offered_;
  std::optional<bots::turn_result> result_; // nothing: it has not come in time
};

} // namespace signet
