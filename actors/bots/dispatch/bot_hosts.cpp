#include "actors/bots/dispatch/bot_hosts.hpp"

#include "actors/bots/scheduler/turn_inputs.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"
#include "messages/util/hooks.hpp"

#include <algorithm>

namespace signet {
namespace {

/// A turn whose process gets no CPU time may take this multiple of its timeout. Throttling alone needs a factor of ten.
constexpr std::uint64_t starved_times_max = 20;
/// Bounds the backoff for a node that was lost or is behind, so that it soon takes work again.
constexpr std::uint64_t node_failures_max = 4;
constexpr std::uint64_t told_late_ms = 200; ///< the longest delay of a report that a process was throttled
/// How the error of a handler begins that has used up the memory of its process, which ends by itself then:
/// bots/sdk/program/serve.cpp.
constexpr std::string_view out_of_memory = "std::bad_alloc";

} // namespace

void bot_hosts::begin_turns() {
  do {
    begin_placed_turns();
    begin_isolated_turns();
  } while (std::exchange(has_given_up_turns_, false));
  run_pinned_turns();
}

void bot_hosts::begin_isolated_turns() {
  if (!is_ready(isolation_host_))
    return;
  const auto& isolation_host = hosts_.at(isolation_host_);
  for (auto& again = queue_.unfinished(true); !again.empty() && takes_more(isolation_host); again.pop_front())
    resume(isolation_host_, std::move(again.front()));
  auto& isolated = queue_.ready_isolated();
  for (auto left = isolated.size(); left > 0 && !is_draining_ && takes_more(isolation_host) && queue_.takes_more();
       --left) {
    const auto user = isolated.front();
    isolated.pop_front();
    begin_if_due(isolation_host_, user, true);
  }
}

void bot_hosts::resume(std::uint64_t host, turn_in_progress what) {
  if (auto* where = queue_.find_running(what.turn.user, what.id))
    dispatch(host, std::move(what), *where);
}

void bot_hosts::begin_if_due(std::uint64_t host, const permalink& user, bool is_isolated) {
  const auto found = queue_.find(user);
  if (found == nullptr)
    return;
  found->state.dequeue(context_.now.steady);
  if (found->is_isolated() != is_isolated || !found->may_run(context_))
    queue_.update(user);
  else if (!is_at_work(user))
    begin_turn(host, user, *found);
}

/// A run that no longer counts must still end before the next turn of its conversation starts.
bool bot_hosts::is_at_work(const permalink& user) const {
  return std::any_of(hosts_.begin(), hosts_.end(), [&](const auto& each) {
    return std::any_of(each.second.turns.begin(), each.second.turns.end(),
                       [&](const auto& turn) { return turn.second.user == user; });
  });
}

/// A program with network access is exempt. It mostly waits, and a restart would repeat its effect.
bool bot_hosts::has_reduced_limits(std::uint64_t host) const {
  return limits_.are_reduced() && !context_.standing.program.network && nodes_.at(hosts_.at(host).node).main == host;
}

std::uint64_t bot_hosts::time_of_a_turn(std::uint64_t host) const {
  const std::uint64_t all = hosts_.at(host).program.turn_timeout_ms;
  return has_reduced_limits(host) ? limits_.reduced_timeout_ms(all) : all;
}

void bot_hosts::run(std::uint64_t host, turn_in_progress what, loaded_conversation& where) {
  const auto user = what.turn.user;
  auto& here = hosts_[host];
  const auto each = time_of_a_turn(host);
  const auto time = each * (1 + here.turns.size() / here.program.parallel);
  auto deadline = context_.now.steady + time + (here.is_isolated ? told_late_ms : 0);
  // Earlier turns may have been given more time, and must become overdue first.
  for (const auto& [earlier_id, before] : here.turns)
    deadline = std::max(deadline, before.deadline + 1);
  open_run work{user,
                {},
                context_.now.steady,
                deadline,
                std::max(deadline, context_.now.steady + time * starved_times_max),
                !has_reduced_limits(host)};
  work.is_queued = here.turns.size() >= here.program.parallel;
  work.expected_ms = expected_ms(where);
  queue_.start_run(what, where);
  const bool has_lost_rows = drop_erased_rows(context_.reads, what);
  const bool has_same_inputs = std::exchange(what.changes, context_.changes) == context_.changes && !has_lost_rows;
  auto order = order_for(where, what);
  if (auto sent = std::exchange(what.sent, {}); has_same_inputs && !what.is_given_up())
    order.sent = std::move(sent);
  order.host = host;
  order.id = what.id;
  order.cpu_ms_max = has_reduced_limits(host) ? limits_.reduced_cpu_ms() : 0;
  if (!add_journal(queue_, what, order)) {
    where.state.end_run();
    return queue_.update(user);
  }
  here.expected_ms += work.expected_ms;
  context_.orders.emplace_back(std::move(order));
  const auto id = what.id;
  work.begun = std::move(what);
  here.turns.emplace(id, std::move(work));
}

void bot_hosts::on(bot_turn_ended&& event) {
  if (SIGNET_BUG("STALE_EXECUTOR"))
    mistake_for_current(event);
  const auto host = hosts_.find(event.host);
  if (host == hosts_.end())
    return;
  const auto work = host->second.turns.find(event.result.id);
  if (work == host->second.turns.end())
    return;
  auto begun = std::move(work->second.begun);
  const auto& turn = begun.turn;
  const bool is_out_of_memory = event.result.error && event.result.error->starts_with(out_of_memory);
  const auto passed = value(context_.now.steady) -
                      value(std::max(work->second.since, host->second.idle_since)); // it may have waited for others
  const auto took = passed - std::min(passed, work->second.starved_ms);
  const auto in_host = value(context_.now.steady) - value(work->second.since);
  const auto in_slot = work->second.is_queued ? std::min(in_host, passed * host->second.program.parallel) : in_host;
  host->second.expected_ms -= work->second.expected_ms;
  host->second.transit_ms = event.transit_ms;
  host->second.turns.erase(work);
  host->second.idle_since = context_.now.steady;
  auto& its_node = nodes_.at(host->second.node);
  its_node.failures = 0;
  ++its_node.runs;
  note_use_of_files(host->second, turn.user, event.result);
  const auto found = queue_.find(turn.user);
  if (found == nullptr)
    return;
  if (!found->state.is_running(event.result.id))
    return queue_.update(turn.user);
  found->state.end_run();
  if (is_out_of_memory) {
    found->isolate();
    limits_.reduce();
  }
  if (is_ended_by_erasure(context_, queue_, *found, begun))
    return queue_.update(turn.user);

  if (event.result.needs_journal && begun.is_from_cache)
    return run(event.host, std::move(begun), *found);
  if (event.result.needs_journal)
    event.result.error = "it asks for a journal that its request has not omitted";
  if (!event.result.error)
    event.result.error = judge_result(event.result);
  if (!event.result.error) {
    limits_.note_success(took, event.cpu_ms);
    measure(*found, std::min(in_slot, in_host - std::min(in_host, event.transit_ms)));
  }
  conclude(event.host, std::move(begun), std::move(event.result));
}

void bot_hosts::on(bot_range_read&& event) {
  const auto host = hosts_.find(event.host);
  if (host == hosts_.end())
    return;
  if (const auto work = host->second.turns.find(event.id); work != host->second.turns.end())
    work->second.begun.rows.push_back(std::move(event.range));
}

void bot_hosts::on(bot_host_ready&& event) {
  if (auto found = hosts_.find(event.host); found != hosts_.end()) {
    found->second.ready = true;
    found->second.idle_since = context_.now.steady;
  }
}

void bot_hosts::on(bot_host_ended&& event) {
  if (hosts_.contains(event.host))
    lose_host(event.host, event.why, event.has_begun ? fault::unknown : fault::of_the_program);
}

void bot_hosts::on(bot_host_starved&& event) {
  if (const auto found = hosts_.find(event.host); found != hosts_.end())
    for (auto& [id, turn] : found->second.turns) {
      turn.starved_ms += event.ms;
      if (event.is_starting)
        turn.deadline_max = turn.deadline_max + event.ms;
      turn.deadline = std::min(turn.deadline + event.ms, turn.deadline_max);
    }
}

void bot_hosts::on(bot_host_overdrawn&& event) {
  const auto found = hosts_.find(event.host);
  if (found != hosts_.end() && !found->second.turns.empty() && !found->second.turns.begin()->second.in_full)
    found->second.turns.begin()->second.deadline = context_.now.steady;
}

std::uint64_t bot_hosts::start_host(log_index release, bool is_isolated, const std::string& node) {
  auto id = ++last_host_;
  if (!node.empty()) {
    std::array<std::uint8_t, 8> drawn;
    context_.random.fill(drawn);
    id = read_u64(drawn.data()) | (std::uint64_t{1} << 63);
  }
  hosts_[id] = {release, context_.program_of(release), node, is_isolated};
  context_.orders.push_back(start_bot_host{id, release, is_isolated, node});
  return id;
}

/// A throttled turn may take ten times its timeout. It is preempted once for a conversation that has not failed yet.
void bot_hosts::preempt_isolated_turn() {
  if (isolation_host_ == 0 || queue_.ready_isolated().empty() || hosts_.at(isolation_host_).turns.empty() ||
      context_.standing.program.network)
    return;
  const auto& turn = hosts_.at(isolation_host_).turns.begin()->second;
  const auto at_work = queue_.find(turn.user), waits = queue_.find(queue_.ready_isolated().front());
  if (context_.now.steady < turn.since + context_.standing.program.turn_timeout_ms + told_late_ms ||
      at_work == nullptr || at_work->isolation == loaded_conversation::isolation_level::preempted || waits == nullptr ||
      waits->ahead.attempts > 0)
    return;
  at_work->isolation = loaded_conversation::isolation_level::preempted;
  stop_host(isolation_host_);
  lose_host(isolation_host_, {}, fault::none);
}

/// The only way to end a turn is to end its process.
void bot_hosts::end_overdue_turns() {
  for (auto next = hosts_.begin(); next != hosts_.end();) {
    auto& [id, here] = *next++;
    const auto first = std::ranges::min_element(here.turns, {}, [](const auto& turn) { return turn.second.deadline; });
    if (here.checked_until <= context_.now.steady)
      on(bot_host_lost{id, "its node does not answer"});
    else if (first == here.turns.end() || first->second.deadline > context_.now.steady)
      continue;
    else if (here.node.empty())
      end_overdue_host(id);
    else
      check(id, here, first->first);
  }
}

void bot_hosts::stop_host(std::uint64_t id) {
  context_.orders.push_back(stop_bot_host{id});
  queue_.cache().forget_host(id);
}

void bot_hosts::end_overdue_host(std::uint64_t id) {
  stop_host(id);
  lose_host(id, "it took longer than " + std::to_string(hosts_.at(id).program.turn_timeout_ms) + " ms", fault::overdue);
}

void bot_hosts::step() {
  answer_checkpoints();
  end_overdue_turns();
  preempt_isolated_turn();
  // A new release gets new hosts. The old ones finish what they have begun, and so do those of a node that leaves.
  const auto outdated = [&](std::uint64_t id) {
    return id != 0 && (hosts_.at(id).release != context_.standing.row.release || is_retired(hosts_.at(id)));
  };
  for (auto& [name, each] : nodes_)
    if (outdated(each.main))
      each.main = 0;
  if (outdated(isolation_host_) ||
      (isolation_host_ != 0 && !has_isolated_turns() && hosts_.at(isolation_host_).turns.empty() &&
       hosts_.at(isolation_host_).ready &&
       hosts_.at(isolation_host_).idle_since + context_.rules.extra_host_idle_ms <= context_.now.steady))
    isolation_host_ = 0;
  std::erase_if(hosts_, [&](const auto& each) {
    const auto& [id, here] = each;
    const bool over = here.turns.empty() && id != isolation_host_ && !here.is_pinned && id != nodes_.at(here.node).main;
    if (over)
      stop_host(id);
    return over;
  });
  for (auto& [name, each] : nodes_)
    if (each.main == 0 && each.is_available && each.start_at <= context_.now.steady)
      each.main = start_host(context_.standing.row.release, false, name);
  if (isolation_host_ == 0 && has_isolated_turns() && start_isolation_host_at_ <= context_.now.steady)
    if (const auto& name = node_for_extra_hosts(); nodes_.at(name).start_at <= context_.now.steady)
      isolation_host_ = start_host(context_.standing.row.release, true, name);
}

void bot_hosts::delay_next_host(const host& lost, const std::string& why, fault whose) {
  auto& its_node = nodes_.at(lost.node);
  const bool has_run = !lost.turns.empty() && whose != fault::of_the_program && whose != fault::of_the_node;
  const bool is_passing =
      whose == fault::of_the_node && its_node.failures == 0; // as a follower's lag after a deployment
  if (!has_run && lost.node.empty())
    context_.record_failure(lost.release, why);
  if (!lost.is_pinned && lost.release != context_.standing.row.release) // it has been replaced already
    return;
  its_node.failure = has_run || is_passing ? "" : why;
  if (lost.is_pinned)
    return;
  if (whose == fault::of_the_node) {
    its_node.start_at = context_.after(context_.rules.host_start, std::min(++its_node.failures, node_failures_max));
  } else if (!has_run) {
    its_node.start_at = context_.after(context_.rules.host_start, ++its_node.failures);
  } else {
    if (limits_.are_reduced())
      its_node.start_at = context_.now.steady + context_.rules.wary_rest_ms;
    limits_.reduce();
  }
}

/// Its turns start again. A turn has failed if it was overdue or ran alone; otherwise all of them are isolated.
/// A program that does not even start has no turn to blame: it would make a dead letter of everybody's message.
void bot_hosts::lose_host(std::uint64_t id, const std::string& why, fault whose) {
  const auto lost = std::move(hosts_.extract(id).mapped());
  queue_.cache().forget_host(id);
  const auto& turns = lost.turns;
  if (auto& main = nodes_.at(lost.node).main; main == id)
    main = 0;
  if (isolation_host_ == id) {
    isolation_host_ = 0;
    start_isolation_host_at_ = context_.now.steady + context_.rules.extra_host_restart_ms;
  }
  context_.counts.hosts_lost += whose != fault::of_the_node;
  delay_next_host(lost, why, whose);
  if (lost.is_pinned)
    lose_pinned_host(id, !turns.empty() && whose != fault::of_the_program);
  for (const auto& [turn_id, turn] : turns) {
    if (SIGNET_BUG("STALE_EXECUTOR") && !lost.node.empty())
      lost_runs_.emplace(turn_id, turn.user);
    const auto found = queue_.find(turn.user);
    if (found == nullptr)
      continue;
    if (!found->state.is_running(turn_id)) {
      queue_.update(turn.user);
      continue;
    }
    found->state.end_run();
    const bool at_fault =
        whose == fault::overdue ? turn.deadline <= context_.now.steady : whose == fault::unknown && turns.size() == 1;
    if (whose == fault::unknown || at_fault)
      found->isolate();
    if (at_fault && (whose != fault::overdue || turn.in_full))
      queue_.fail_turn(turn.begun, why);
    else if (turn.begun.is_given_up() || turn.begun.checkpoints.has_fixed_time() ||
             turn.begun.turn.outside != found->ahead.outside)
      queue_.run_again(turn.begun); // it keeps its results
    else
      queue_.update(turn.user);
  }
}

steady_ms bot_hosts::next_step() const {
  auto at = next_pinned_step();
  for (const auto& [id, host] : hosts_) {
    at = std::min(at, host.checked_until);
    if (host.checked_until == never)
      for (const auto& [turn_id, turn] : host.turns)
        at = std::min(at, turn.deadline);
  }
  for (const auto& [name, each] : nodes_)
    if (each.main == 0 && each.is_available)
      at = std::min(at, each.start_at);
  if (isolation_host_ == 0 && has_isolated_turns())
    at = std::min(at, std::max(nodes_.at(node_for_extra_hosts()).start_at, start_isolation_host_at_));
  if (isolation_host_ != 0 && hosts_.at(isolation_host_).ready && hosts_.at(isolation_host_).turns.empty())
    at = std::min(at, hosts_.at(isolation_host_).idle_since + context_.rules.extra_host_idle_ms);
  return at;
}

void bot_hosts::stop_all() {
  for (const auto& [id, each] : hosts_)
    stop_host(id);
  hosts_.clear();
  requests_.forget();
  pinned_.clear();
  use_files_.clear();
  isolation_host_ = 0;
  for (auto& [name, each] : nodes_)
    each.main = 0;
}

void bot_hosts::forgive() {
  for (auto& [name, each] : nodes_) {
    each.start_at = {};
    each.failures = 0;
    each.failure.clear();
  }
  start_isolation_host_at_ = {};
  limits_.reset();
  turn_ms_.clear();
  context_.counts.last_failure.clear();
  context_.record_other_cause({});
}

void bot_hosts::show(bot_picture& out) const {
  for (const auto& [id, each] : hosts_)
    out.running += each.turns.size();
  show_nodes(out);
  out.host = out.nodes.front().host;
  out.host_id = nodes_.begin()->second.main;
  out.is_idle = out.running == 0 && requests_.is_idle() && queue_.unfinished(false).empty() &&
                queue_.unfinished(true).empty() &&
                std::ranges::all_of(pinned_, [](const auto& each) { return each.second.waiting.empty(); });
}

} // namespace signet
