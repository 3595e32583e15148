#pragma once
// What the log holds of a turn that has not ended.
//
// A turn acts outside of Signet only when a checkpoint holds its cause, time and seed and every result that it has
// seen. A later run therefore takes the same path, and repeats only the effect or request that was in progress.

#include "actors/bots/records/journal.hpp"

#include <map>

namespace signet {

class turn_checkpoints {
public:
  turn_checkpoints() = default;
  /// `owner`: see storage::checkpoint_owner. The rows are erased with the person `about`.
  turn_checkpoints(std::uint64_t owner, const permalink& about, wall_ms attempt_time)
      : owner_{owner}, about_{about}, attempt_time_{attempt_time} {}

  /// Gives the turn the time, seed and results of its earlier attempts. It is set aside if its dead-letter handler has
  /// begun to act.
  void restore(bot_turn& turn, const row_scan& rows);
  /// Call it when the turn is set aside. Later results belong to the dead-letter handler, and neither of the two
  /// handlers sees those of the other. The turn gets those that the dead-letter handler has recorded before.
  void give_up(bot_turn& turn);
  std::uint64_t owner() const { return owner_; }
  /// When this attempt started, whatever time the handler sees.
  wall_ms attempt_time() const { return attempt_time_; }
  /// Whether the time of the turn is fixed, and so may be long past.
  bool has_fixed_time() const { return has_handler_acted_ || has_dead_letter_handler_acted_; }
  /// Whether it may have started an effect or a request, in any attempt or retry.
  bool has_handler_acted() const { return has_handler_acted_; }
  bool has_dead_letter_handler_acted() const { return has_dead_letter_handler_acted_; }
  /// Whether the checkpoints so far allow the turn to start an effect or a request.
  bool cover(const bot_turn& turn) const;
  bool lack_external_results(const bot_turn& turn) const;
  /// The rows of the next checkpoint, with those of `results` that no earlier one holds.
  std::vector<bot_row_change> next_rows(const bot_turn& turn, std::span<const bot_outside_call> results);
  /// Prepares an attempt that has ended for the log: results of effects and requests are stored only in rows, where an
  /// erasure finds them.
  void move_results_to_rows(bot_turn& turn);

private:
  bool is_missing(const bot_outside_call& result) const;
  void erase_recorded(std::vector<bot_outside_call>& results) const;

  std::uint64_t owner_ = 0;
  permalink about_;
  wall_ms attempt_time_{};
  std::uint32_t rows_ = 0; ///< of this turn, without those from before it became a dead letter
  bool has_handler_acted_ = false, has_dead_letter_handler_acted_ = false, is_given_up_ = false;
  std::map<std::string, bytes> recorded_;
  std::vector<bot_outside_call> of_dead_letter_handler_;    ///< until give_up()
  std::optional<std::vector<bot_outside_call>> of_handler_; ///< from give_up() on: those that no checkpoint holds
  std::vector<bot_row_change> pending_rows_;                ///< precede those of the next checkpoint
};

/// Adds results, and replaces those of the same name.
void merge_results(std::vector<bot_outside_call>& into, std::vector<bot_outside_call> newer);

} // namespace signet
