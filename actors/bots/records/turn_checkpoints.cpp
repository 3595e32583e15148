#include "actors/bots/records/turn_checkpoints.hpp"

#include "actors/requests/request_progress.hpp"
#include "invocation_rules.hpp"
#include "messages/util/hooks.hpp"
#include "storage/views/checkpoint_rows.hpp"

#include <algorithm>

namespace signet {

void merge_results(std::vector<bot_outside_call>& into, std::vector<bot_outside_call> newer) {
  for (auto& result : newer)
    if (const auto known = std::ranges::find(into, result.name, &bot_outside_call::name); known != into.end())
      *known = std::move(result);
    else
      into.push_back(std::move(result));
}

void turn_checkpoints::restore(bot_turn& turn, const row_scan& rows) {
  const auto prefix = checkpoint_prefix(owner_);
  std::vector<bot_outside_call> results;
  rows(prefix, [&](const bot_row_change& row) {
    auto checkpoint = row.key.starts_with(prefix) ? storage::decode_checkpoint(row) : std::nullopt;
    if (!checkpoint)
      return false;
    (checkpoint->is_given_up ? has_dead_letter_handler_acted_ : has_handler_acted_) = true;
    turn.now = checkpoint->now;
    turn.seed = checkpoint->seed;
    if (!SIGNET_BUG("RESULTS_FORGOTTEN"))
      merge_results(checkpoint->is_given_up ? of_dead_letter_handler_ : results, std::move(checkpoint->results));
    if (checkpoint->turn != turn.number)
      return true;
    rows_ = checkpoint->sequence + 1;
    if (checkpoint->is_given_up) {
      is_given_up_ = true;
      turn.what = bot_turn::outcome::set_aside;
      turn.pause = checkpoint->pause;
      turn.error = std::move(checkpoint->error);
    }
    return true;
  });
  for (const auto& result : results)
    recorded_.emplace(result.name, result.answer);
  merge_results(results, std::move(turn.outside));
  turn.outside = std::move(results);
}

void turn_checkpoints::give_up(bot_turn& turn) {
  if (lack_external_results(turn)) {
    auto attempt = turn;
    attempt.what = bot_turn::outcome::failed;
    pending_rows_ = next_rows(attempt, turn.outside);
  }
  erase_recorded(turn.outside);
  of_handler_ = std::exchange(turn.outside, std::exchange(of_dead_letter_handler_, {}));
  recorded_.clear();
  for (const auto& result : turn.outside)
    recorded_.emplace(result.name, result.answer);
}

void turn_checkpoints::erase_recorded(std::vector<bot_outside_call>& results) const {
  std::erase_if(results, [this](const auto& each) { return !is_progress(each) && !is_missing(each); });
}

/// The progress of a request changes and is removed, so it stays with the failed attempt.
bool turn_checkpoints::is_missing(const bot_outside_call& result) const {
  const auto found = recorded_.find(result.name);
  return !is_progress(result) && (found == recorded_.end() || found->second != result.answer);
}

bool turn_checkpoints::cover(const bot_turn& turn) const {
  return rows_ > 0 && is_given_up_ == (turn.what == bot_turn::outcome::set_aside) &&
         std::ranges::none_of(turn.outside, [this](const auto& each) { return is_missing(each); });
}

bool turn_checkpoints::lack_external_results(const bot_turn& turn) const {
  return std::ranges::any_of(turn.outside,
                             [this](const auto& each) { return bots::is_external(each.name) && is_missing(each); });
}

std::vector<bot_row_change> turn_checkpoints::next_rows(const bot_turn& turn,
                                                        std::span<const bot_outside_call> results) {
  is_given_up_ = turn.what == bot_turn::outcome::set_aside;
  (is_given_up_ ? has_dead_letter_handler_acted_ : has_handler_acted_) = true;
  storage::checkpoint_row checkpoint{
      turn.number, rows_, turn.now, turn.seed, is_given_up_, turn.pause, is_given_up_ ? turn.error : ""};
  for (const auto& result : results)
    if (is_missing(result)) {
      checkpoint.results.push_back(result);
      recorded_.insert_or_assign(result.name, result.answer);
    }
  auto added = storage::encode_checkpoint(checkpoint, owner_, about_);
  rows_ += static_cast<std::uint32_t>(added.size());
  std::ranges::move(added, std::back_inserter(pending_rows_));
  return std::exchange(pending_rows_, {});
}

void turn_checkpoints::move_results_to_rows(bot_turn& turn) {
  if (lack_external_results(turn) || !pending_rows_.empty())
    std::ranges::move(next_rows(turn, turn.outside), std::back_inserter(turn.rows));
  if (of_handler_)
    turn.outside = *of_handler_;
  else
    erase_recorded(turn.outside);
}

} // namespace signet
