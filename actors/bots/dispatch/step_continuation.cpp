#include "actors/bots/dispatch/step_continuation.hpp"

#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/turn_inputs.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"
#include "actors/bots/scheduler/turn_spans.hpp"

namespace signet {
namespace {

/// The program measures how long the step has taken. Its time differs from ours only if a clock was set meanwhile.
constexpr std::uint64_t clock_difference_ms_max = 1'000;

bool is_close(wall_ms a, wall_ms b) { return value(std::max(a, b)) - value(std::min(a, b)) <= clock_difference_ms_max; }

bool may_offer(scheduler_context& context, const conversation_queue& queue, const permalink& user,
               const loaded_conversation& where) {
  const auto& invocation = where.party.work.suspended.value();
  const auto* cached = queue.cache().find(user, invocation.id);
  const bool is_postponed = cached != nullptr && invocation.steps < cached->continues_from;
  const bool has_release =
      invocation.release == context.standing.row.release || context.reads.program_of(invocation.release);
  return where.unwritten == 0 && !where.state.is_running() && !where.is_isolated() && !invocation.moved &&
         has_release && !is_postponed;
}

} // namespace

std::unique_ptr<step_continuation> step_continuation::offer(scheduler_context& context, conversation_queue& queue,
                                                            const permalink& user, const bot_cause& cause,
                                                            const stored_attempt& attempt, run_bot_step& order) {
  const auto& where = *queue.find(user);
  const auto& invocation = where.party.work.suspended.value();
  const bool ends_journal = attempt.company == step_company::nothing ||
                            (attempt.company == step_company::no_steps && cause.timer.step().wait == invocation.steps);
  if (!ends_journal || attempt.crashes > 0 || !may_offer(context, queue, user, where))
    return nullptr;
  turn_in_progress what;
  auto& turn = what.turn;
  turn.user = user;
  turn.number = where.ahead.turn + 1;
  turn.cause = cause;
  turn.release = invocation.release;
  turn.now = context.now.wall;
  context.random.fill(turn.seed.raw);
  if (!load_inputs_of_continuation(context, queue, where, what))
    return nullptr;
  what.id = queue.next_id();
  what.changes = context.changes;
  what.host = order.host;
  what.cache_key = order.request.cache.value().key;
  if (attempt.company == step_company::nothing && attempt.progress.failures == 0)
    what.repeatable_step = attempt.progress.wanted;
  auto offered = context.reads.request_for(order_for(where, what));
  offered.id = what.id;
  order.request.then = std::make_shared<const bots::turn_request>(offered);
  return std::make_unique<step_continuation>(std::move(what), std::move(offered));
}

/// Any other result needs the retries, checkpoints and requests of an ordinary turn.
bool step_continuation::has_plain_result() const {
  if (!result_ || result_->error || !result_->journal || result_->ending)
    return false;
  const bool wants_more = result_->begin || result_->read || result_->http || result_->needs_journal;
  return !wants_more && std::ranges::none_of(result_->outside, bots::is_external, &bots::outside_call::name) &&
         !judge_result(*result_);
}

bool step_continuation::is_still_next(scheduler_context& context, const loaded_conversation& where) const {
  const auto& about = what_.inputs->journal.about;
  const bool is_erased = context.reads.is_erased(what_.turn.user) ||
                         (!about.is_zero() && about != what_.turn.user && context.reads.is_erased(about));
  return where.ahead.turn + 1 == what_.turn.number && what_.changes == context.changes && !is_erased &&
         !context.standing.row.paused && where.takes_answers() && where.party.status.killed == 0;
}

bool step_continuation::end_turn(scheduler_context& context, conversation_queue& queue,
                                 const bots::turn_result& of_step) {
  auto& where = *queue.find(what_.turn.user);
  assert(!where.state.is_running() && !where.is_bound());
  const auto started = offered_.now;
  auto request = bots::continuation_of(std::move(offered_), of_step);
  if (!has_plain_result() || !is_still_next(context, where) || !is_close(request.now, context.now.wall))
    return false;
  auto inputs = *what_.inputs;
  inputs.content.what = std::move(request.cause);
  what_.inputs = std::make_shared<const turn_inputs>(std::move(inputs));
  what_.turn.now = request.now;
  what_.turn.outside = outside_of(*result_);
  begin_span(context, queue, where, what_);
  auto& span = what_.turn.span.value();
  span.started = started;
  span.invocation = what_.inputs->invocation.value().id;
  auto turn = what_.turn;
  if (signet::take_result(context, queue, what_, *result_, turn))
    return false;
  where.state.dequeue(context.now.steady);
  queue.end_turn(std::move(turn), std::move(result_->messages), std::move(what_.checkpoints));
  return true;
}

} // namespace signet
