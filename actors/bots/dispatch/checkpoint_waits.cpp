// A run that has finished an effect waits in its host until the result is durable. Its turn timeout then starts again.
#include "actors/bots/dispatch/bot_hosts.hpp"
#include "actors/bots/scheduler/turn_inputs.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"

namespace signet {

void bot_hosts::on(bot_checkpoint_asked&& event) {
  const auto host = hosts_.find(event.host);
  if (host == hosts_.end() || !host->second.turns.contains(event.id))
    return;
  auto& what = host->second.turns.at(event.id).begun;
  const auto* where = queue_.find_running(what.turn.user, event.id);
  bots::turn_result partial;
  partial.outside = std::move(event.results);
  const auto results = outside_of(partial);
  // Only a new result counts, so that a program cannot extend its timeout for ever.
  const auto is_new = [&](const bot_outside_call& each) {
    return std::ranges::count(what.turn.outside, each.name, &bot_outside_call::name) == 0;
  };
  if (where == nullptr || results.empty() || !std::ranges::all_of(results, is_new) ||
      is_ended_by_erasure(context_, queue_, *where, what) || !keep_results(what.turn, results)) {
    context_.orders.emplace_back(answer_bot_checkpoint{event.host, event.id, false});
    return;
  }
  queue_.add_checkpoint(what, results);
  checkpoint_waits_.push_back({event.host, event.id});
}

void bot_hosts::answer_checkpoints() {
  for (auto wait : std::exchange(checkpoint_waits_, {})) {
    const auto host = hosts_.find(wait.host);
    if (host == hosts_.end() || !host->second.turns.contains(wait.id))
      continue;
    const auto& run = host->second.turns.at(wait.id);
    const auto* where = queue_.find_running(run.user, wait.id);
    const bool counts = where != nullptr;
    wait.is_durable = counts && where->unwritten == 0;
    if (counts && !wait.is_durable)
      checkpoint_waits_.push_back(wait);
    else
      context_.orders.emplace_back(wait);
    if (!counts || wait.is_durable || run.deadline <= context_.now.steady) // a slow commit is no fault of the turn
      restart_timeout(wait.host, wait.id);
  }
}

/// The turns that are queued in the same host have to wait for this one, so their deadlines move too.
void bot_hosts::restart_timeout(std::uint64_t host, std::uint64_t run) {
  auto& here = hosts_.at(host);
  std::size_t position = 0;
  for (auto& [id, turn] : here.turns) {
    const auto rounds_ahead = position++ / here.program.parallel;
    const auto deadline = context_.now.steady + std::uint64_t{here.program.turn_timeout_ms} * (1 + rounds_ahead);
    if ((id == run || rounds_ahead > 0) && deadline > turn.deadline) {
      turn.deadline_max = turn.deadline_max + (value(deadline) - value(turn.deadline));
      turn.deadline = deadline;
    }
  }
}

} // namespace signet
