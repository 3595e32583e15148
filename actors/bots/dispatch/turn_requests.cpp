#include "actors/bots/dispatch/turn_requests.hpp"

#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/turn_inputs.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"
#include "actors/bots/scheduler/turn_spans.hpp"
#include "invocation_rules.hpp"

#include <algorithm>

namespace signet {
namespace {

constexpr std::uint64_t retry_after_ms_max = 600'000;

} // namespace

std::optional<std::string> turn_requests::send(turn_in_progress& what, bots::turn_result& result) {
  auto wanted = std::move(result.more_http);
  wanted.insert(wanted.begin(), *result.http);
  std::vector<fetch_for_bot> orders;
  std::string final_error;
  for (auto& each : wanted) {
    auto progress = find_progress(what.turn.outside, each.name);
    if (progress && !progress->error.empty())
      final_error = progress->error;
    else
      orders.push_back(
          {0, std::move(each), std::move(progress), what.turn.trace_of_children(), find_tracestate(queue_, what)});
  }
  if (!final_error.empty() && (!result.http_first || orders.empty())) {
    result.rule = {.attempts = 1, .pause = result.rule.pause};
    return final_error;
  }
  const auto id = what.id;
  queue_.find(what.turn.user)->state.start_run(id);
  auto& waiting = turns_.try_emplace(id, waiting_turn{std::move(what), result.rule, !result.http_first, orders.size()})
                      .first->second;
  for (auto& order : orders) {
    order.id = &order == orders.data() ? id : queue_.next_id();
    // Stored data: deployed Python programs of 0.2.0 copy unknown fields into the state. A request may hold secrets,
    // so it is passed back only on demand.
    if (order.wanted.compare && bots::is_external(order.wanted.request.url))
      waiting.what.sent.push_back(order.wanted);
    requests_.try_emplace(order.id, request{id, order.wanted.name, order.wanted.request.url});
    context_.orders.emplace_back(std::move(order));
  }
  return std::nullopt;
}

void turn_requests::on(bot_fetched&& event) {
  const auto asked = requests_.extract(event.id);
  const auto found = asked ? turns_.find(asked.mapped().turn) : turns_.end();
  if (found == turns_.end())
    return;
  const bool is_answered = record(found->second, asked.mapped(), std::move(event));
  if (is_answered && bots::is_external(asked.mapped().url))
    checkpoint_response(found->second.what);
  const bool has_won = is_answered && !found->second.needs_all;
  if (--found->second.open > 0 && !has_won)
    return;
  auto turn = std::move(turns_.extract(found).mapped());
  auto* where = queue_.find_running(turn.what.turn.user, turn.what.id);
  if (where == nullptr)
    return;
  where->state.end_run();
  if (is_ended_by_erasure(context_, queue_, *where, turn.what))
    return queue_.update(turn.what.turn.user);
  if (has_won || !turn.failed)
    return queue_.run_again(std::move(turn.what));
  where->retries.not_before = context_.now.steady + std::min(turn.retry_after_ms, retry_after_ms_max);
  fail(std::move(turn));
}

/// At once, so that a fault does not repeat this request while others of its group are still open.
void turn_requests::checkpoint_response(turn_in_progress& what) {
  const auto* where = queue_.find_running(what.turn.user, what.id);
  if (where != nullptr && !is_ended_by_erasure(context_, queue_, *where, what))
    queue_.add_checkpoint(what, what.turn.outside);
}

bool turn_requests::record(waiting_turn& to, const request& asked, bot_fetched event) {
  auto& recorded = to.what.turn.outside;
  if (event.how == bot_fetched::kind::answered) {
    auto outside = recorded;
    record_progress(outside, asked.name, std::nullopt);
    if (!asked.name.empty() || !asked.url.starts_with(bots::file_url))
      outside.push_back({asked.name, to_bytes(as_bytes(event.text))});
    if (outside_fits(outside)) {
      recorded = std::move(outside);
      return true;
    }
    event.text = "its outside calls hold more than " + std::to_string(bot_outside_bytes_max) + " bytes";
    if (event.progress)
      event.progress->error = event.text;
  }
  waiting_turn::failure failure{std::move(event.text), {}};
  if (event.how == bot_fetched::kind::away)
    failure.outage = asked.url.starts_with(bots::file_url)    ? std::string{files_outage}
                     : asked.url.starts_with(bots::query_url) ? std::string{queries_outage}
                                                              : asked.name;
  if (const auto& progress = event.progress; progress && (!progress->error.empty() || !progress->url.empty())) {
    auto outside = recorded;
    record_progress(outside, asked.name, progress);
    const bool is_recorded = outside_fits(outside);
    if (is_recorded)
      recorded = std::move(outside);
    failure.is_final = !progress->error.empty() || !is_recorded;
  }
  to.retry_after_ms = std::max(to.retry_after_ms, event.retry_after_ms);
  // A turn that needs all responses fails as its worst request does, and one that needs any as its best does.
  const auto severity = [](const waiting_turn::failure& of) { return of.is_final ? 2 : of.outage.empty() ? 1 : 0; };
  if (!to.failed ||
      (to.needs_all ? severity(failure) > severity(*to.failed) : severity(failure) < severity(*to.failed)))
    to.failed = std::move(failure);
  return false;
}

void turn_requests::fail(waiting_turn turn) {
  if (turn.failed->is_final)
    turn.rule.attempts = 1;
  turn.rule.outage = turn.failed->outage;
  queue_.fail_turn(std::move(turn.what), turn.failed->text, {}, turn.rule);
  context_.record_other_cause("a request failed");
}

void turn_requests::forget() {
  turns_.clear();
  requests_.clear();
}

} // namespace signet
