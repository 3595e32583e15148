#pragma once
// A handler that stays in memory while it is suspended. It advances by turns of a journal and by turns that it runs.

#include "context_parts.hpp"

namespace signet::bots {

/// Owns everything to which the variables of the handler can refer. Only one thread at a time may advance it, and only
/// while none of its steps runs.
class kept_handler {
public:
  /// `first` has the whole journal, and must be the request of the first call of run_turn or find_step.
  kept_handler(const program::parts& kind, turn_request first);

  const context::parts& turn() const { return turn_; }
  bool can_resume() const { return dialogue_ && replay_.waiting && !replay_.awaited.empty(); }
  bool awaits_one_step() const { return replay_.waiting->count_steps() == 1; }
  /// Whether it would answer this request as a replay does.
  bool fits(const turn_request& request) const;

  /// `more_rows` adds to the rows of `request`.
  turn_result run_turn(const turn_request& request, const outside_world& outside, const row_source& more_rows,
                       const checkpoint_sink& checkpoint);
  /// Null: `instead` is the result.
  std::shared_ptr<step_function> find_step(const turn_request& request, turn_result& instead);

  /// Guarded by the lock of its store.
  struct {
    std::size_t running_steps = 0;
    bool is_continuing = false;
  } use;

private:
  const turn_request& first_turn();
  void catch_up(const turn_request& request);
  std::exception_ptr run();
  turn_result check_journal();

  turn_request now_;
  outside_world outside_;
  course replay_;
  context::parts turn_;
  context context_{turn_};
  std::optional<dialogue> dialogue_; // last, so that it is destroyed first
};

} // namespace signet::bots
