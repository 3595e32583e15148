#include "kept_handler.hpp"

#include <cassert>

namespace signet::bots {

kept_handler::kept_handler(const program::parts& kind, turn_request first)
    : now_{std::move(first)}, replay_{now_}, turn_{kind, first_turn(), replay_, outside_} {
  now_.journal = {};
  replay_.keeps_dialogue_in = &dialogue_;
}

const turn_request& kept_handler::first_turn() {
  if (replay_.past.empty())
    replay_.live = std::make_unique<turn_request>(now_);
  return replay_.request(0);
}

bool kept_handler::fits(const turn_request& request) const {
  return replay_.past.size() == request.cache.value().from && replay_.settings.are_valid_for(request);
}

void kept_handler::catch_up(const turn_request& request) {
  assert(can_resume() && replay_.at + 1 == replay_.past.size());
  std::ranges::move(read_journal(request), std::back_inserter(replay_.past));
  replay_.find_moves(replay_.at + 1);
  now_ = request;
  now_.journal = {};
}

std::exception_ptr kept_handler::run() { return run_handler(turn_, context_, dialogue_ ? &*dialogue_ : nullptr); }

turn_result kept_handler::run_turn(const turn_request& request, const outside_world& outside,
                                   const row_source& more_rows, const checkpoint_sink& checkpoint) {
  if (dialogue_)
    catch_up(request);
  if (!replay_.live)
    replay_.live = std::make_unique<turn_request>(now_);
  outside_ = outside;
  replay_.checkpoint = checkpoint;
  replay_.more_rows = [&](const rows_wanted& wanted) {
    const bool has_read = more_rows && more_rows(wanted);
    if (has_read)
      replay_.live->rows.push_back(request.rows.back());
    return has_read;
  };
  auto result = result_of_run(turn_, context_, run());
  replay_.more_rows = nullptr;
  replay_.checkpoint = nullptr;
  if (!result.journal || !result.journal->resumable) {
    dialogue_.reset();
    return result;
  }
  replay_.live->config.clear();
  // The next turn must know no more of the state than a replay would.
  const bool has_state = result.journal->keeps_state || replay_.known_state;
  replay_.past.push_back({.request = {},
                          .saw_state = has_state,
                          .awaited = replay_.awaited,
                          .live = std::move(replay_.live),
                          .is_checked = true});
  return result;
}

std::shared_ptr<step_function> kept_handler::find_step(const turn_request& request, turn_result& instead) {
  if (request.check) {
    instead = check_journal();
    return nullptr;
  }
  std::exception_ptr failed;
  if (!dialogue_) {
    failed = run();
  } else if (!request.journal.empty()) { // otherwise other steps of this wait may be reading the context
    catch_up(request);
    failed = run();
  }
  if (auto step = !failed && can_resume() ? replay_.waiting->step_at(request.step.value()) : nullptr)
    return step;
  instead = result_of_run(turn_, context_, failed);
  if (!failed && !dialogue_ && replay_.waiting) {
    instead.error = "c.run needs a dialogue that the handler returns, and not one that it runs itself";
    instead.rule.attempts = 1;
  } else {
    instead.rule = {};
  }
  return nullptr;
}

turn_result kept_handler::check_journal() {
  const auto failed = run();
  const bool has_replayed = !failed && !replay_.awaited.empty() && replay_.at + 1 == replay_.past.size();
  auto out = has_replayed ? turn_result{} : result_of_run(turn_, context_, failed);
  std::map<std::string, std::uint32_t> counts;
  for (const auto& wait : replay_.waits)
    if (wait.step)
      ++counts[wait.step->name];
  out.operations.emplace();
  for (const auto& [name, count] : counts)
    out.operations->push_back({.name = name, .count = count});
  return out;
}

} // namespace signet::bots
