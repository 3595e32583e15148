#include "handler_store.hpp"

#include "kept_handler.hpp"
#include "step_rules.hpp"

#include <cassert>

namespace signet::bots {

struct handler_store::started_step {
  std::chrono::steady_clock::time_point read_at;
  turn_request request;
  outside_world outside;
  progress_sink progress;
  handler_pointer handler{}; ///< the function may refer to its variables
  std::shared_ptr<step_function> function{};
};

turn_result handler_store::run(const program& of, const turn_request& request, const outside_world& outside,
                               const row_source& more_rows, const checkpoint_sink& checkpoint) {
  turn_result result;
  if (request.step) {
    auto alone = request;
    alone.then.reset();
    prepare_step(of, std::move(alone), outside)({}, [&](const turn_result& given, const auto&) { result = given; });
  } else if (!request.cache || request.given_up) {
    return run_turn(of, request, outside, more_rows, checkpoint);
  } else if (const auto handler = take(of, request, result)) {
    result = handler->run_turn(request, outside, more_rows, checkpoint);
    put(request, handler);
  }
  return result;
}

handler_store::prepared_step handler_store::prepare_step(const program& of, turn_request request,
                                                         const outside_world& outside, const progress_sink& progress) {
  const auto step = std::make_shared<started_step>(started_step{now_(), std::move(request), outside, progress});
  turn_result instead;
  step->handler = take(of, step->request, instead);
  step->function = step->handler ? step->handler->find_step(step->request, instead) : nullptr;
  step->request.journal = {};
  if (!step->function) {
    instead.id = step->request.id;
    return [instead](const std::stop_token&, const result_sink& answer) { answer(instead, {}); };
  }
  {
    const std::lock_guard lock{mutex_};
    ++step->handler->use.running_steps;
  }
  put(step->request, step->handler);
  return [this, step](const std::stop_token& stop, const result_sink& answer) { run_started(*step, stop, answer); };
}

void handler_store::run_started(started_step& step, const std::stop_token& stop, const result_sink& answer) {
  const auto& request = step.request;
  auto result = run_step(step.handler->turn(), request, *step.function, step.outside, step.progress, stop);
  result.id = request.id;
  step.function.reset();
  if (!end_step(step, request.then && is_outcome(result) && !stop.stop_requested()))
    return answer(result, {});
  const auto passed = now_() - step.read_at;
  result.continued_ms = std::chrono::duration_cast<milliseconds>(passed).count();
  answer(result, {});

  auto then = continuation_of(*request.then, result);
  then.config = request.config;
  then.begun = then.checkpoints = false; // the node may discard this turn, so it must end before any effect
  const auto continued = step.handler->run_turn(then, step.outside, {}, {});
  end_continuation(step); // first, because the result causes the request for the next step
  answer(continued, then);
}

bool handler_store::holds(const started_step& step) const {
  const auto found = step.request.cache ? handlers_.find(step.request.cache->key) : handlers_.end();
  return found != handlers_.end() && found->second == step.handler;
}

bool handler_store::end_step(const started_step& step, bool wants_to_continue) {
  const std::lock_guard lock{mutex_};
  auto& use = step.handler->use;
  assert(use.running_steps > 0 && !use.is_continuing);
  const bool is_unused = --use.running_steps == 0 && (!step.request.cache || holds(step));
  use.is_continuing = wants_to_continue && is_unused && step.handler->awaits_one_step();
  return use.is_continuing;
}

void handler_store::end_continuation(const started_step& step) {
  const std::lock_guard lock{mutex_};
  step.handler->use.is_continuing = false;
  if (holds(step) && !step.handler->can_resume())
    handlers_.erase(step.request.cache->key);
}

handler_store::handler_pointer handler_store::take_cached(const turn_request& request) {
  std::vector<decltype(handlers_)::node_type> removed; // destructors of the bot's code run after the lock is released
  const std::lock_guard lock{mutex_};
  for (const auto key : request.cache->drop)
    removed.push_back(handlers_.extract(key));
  const auto& found = removed.emplace_back(handlers_.extract(request.cache->key));
  if (!found || found.mapped()->use.is_continuing)
    return nullptr;
  const auto& handler = found.mapped();
  // A step that is still running, such as the loser of c.first, may refer to variables that the next turn destroys.
  const bool would_advance = !request.step || !request.journal.empty();
  return (would_advance && handler->use.running_steps > 0) || !handler->fits(request) ? nullptr : handler;
}

handler_store::handler_pointer handler_store::take(const program& of, const turn_request& request,
                                                   turn_result& instead) {
  if (auto found = request.cache ? take_cached(request) : nullptr)
    return found;
  const auto* kind = find_kind(of, request);
  const bool has_whole_journal =
      (!request.cache || request.cache->from == 0) && !(request.step && request.journal.empty());
  if (kind != nullptr && has_whole_journal)
    return std::make_shared<kept_handler>(*kind, request);
  instead.id = request.id;
  instead.needs_journal = true;
  if (kind == nullptr)
    instead = missing_kind(request);
  return nullptr;
}

void handler_store::put(const turn_request& request, const handler_pointer& handler) {
  const std::lock_guard lock{mutex_};
  if (request.cache && handler->can_resume())
    handlers_.insert_or_assign(request.cache->key, handler);
}

} // namespace signet::bots
