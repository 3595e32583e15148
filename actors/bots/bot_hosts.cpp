#include "actors/bots/bot_hosts.hpp"

#include "actors/bots/turn_inputs.hpp"
#include "actors/bots/turn_judge.hpp"

#include <algorithm>

namespace signet {
namespace {

constexpr std::size_t turns_ahead = 16; ///< for each turn that the program runs at once, so that it never waits for us
constexpr std::size_t turns_ahead_max = 64;
constexpr std::uint64_t starved_times_max =
    20; ///< the time a turn may take, on a machine that has none for bots; the brake needs ten
constexpr std::uint64_t told_late_ms = 200; ///< that a process was held, at most
/// How the error of a handler begins that has used up the memory of its process, which ends by itself then:
/// bots/sdk/program/serve.cpp.
constexpr std::string_view out_of_memory = "std::bad_alloc";

} // namespace

void bot_hosts::begin_turns() {
  begin_turns(main_, false);
  begin_turns(ward_, true);
  run_pinned_turns();
}

std::size_t bot_hosts::turns_at_once(const host& of) {
  return of.suspects ? 1 : std::min(turns_ahead_max, of.program.parallel * turns_ahead);
}

void bot_hosts::begin_turns(std::uint64_t host, bool suspects) {
  auto& ready = queue_.ready(suspects);
  const auto here = hosts_.find(host);
  if (here == hosts_.end() || !here->second.ready)
    return;
  const auto at_once = turns_at_once(here->second);
  for (auto& again = queue_.unfinished(suspects); !again.empty() && here->second.turns.size() < at_once;
       again.pop_front())
    if (auto* where = queue_.find(again.front().turn.user); where != nullptr && where->running == again.front().id)
      dispatch(host, std::move(again.front()), *where);
  for (auto left = ready.size(); left > 0 && here->second.turns.size() < at_once && queue_.takes_more(); --left) {
    const auto user = ready.front();
    ready.pop_front();
    const auto found = queue_.find(user);
    if (found == nullptr)
      continue;
    found->listed = false;
    if (found->suspect != suspects)
      queue_.list(user, *found);
    else if (queue_.may_run(*found) && !is_at_work(user))
      begin_turn(host, user, *found);
  }
}

/// In a turn that no longer counts: its result is dropped, and then the conversation goes on.
bool bot_hosts::is_at_work(const permalink& user) const {
  return std::any_of(hosts_.begin(), hosts_.end(), [&](const auto& each) {
    return std::any_of(each.second.turns.begin(), each.second.turns.end(),
                       [&](const auto& turn) { return turn.second.user == user; });
  });
}

/// Not of who may call others over the network: he mostly waits, and to begin anew would mean to call twice.
bool bot_hosts::is_wary(std::uint64_t host) const {
  return host == main_ && scene_.now.steady < wary_until_ && !scene_.standing.program.network;
}
/// Turns that are as long as others before them are none of those that never end.
std::uint64_t bot_hosts::time_of_a_turn(std::uint64_t host) const {
  const std::uint64_t all = hosts_.at(host).program.turn_timeout_ms;
  return is_wary(host) ? std::clamp(longest_turn_ms_ * 4, all / scene_.rules.wary_part, all) : all;
}

void bot_hosts::run(std::uint64_t host, turn_so_far what, conversation& where) {
  const auto user = what.turn.user;
  auto& here = hosts_[host];
  const auto each = time_of_a_turn(host);
  const auto time = each * (1 + here.turns.size() / here.program.parallel);
  auto deadline = scene_.now.steady + time + (here.suspects ? told_late_ms : 0);
  for (const auto& [id, before] :
       here.turns) // they may have been given more time: the first one in the queue is judged first
    deadline = std::max(deadline, before.deadline + 1);
  turn_at_work work{
      user,          {}, scene_.now.steady, deadline, std::max(deadline, scene_.now.steady + time * starved_times_max),
      !is_wary(host)};
  what.id = where.running = queue_.next_turn_id();
  auto order = order_for(scene_, where, what);
  order.host = host;
  order.id = what.id;
  order.cpu_ms_max = is_wary(host) ? std::max(longest_cpu_ms_ * 4, scene_.rules.wary_cpu_ms) : 0;
  if (what.turn.marks.resumes)
    order.journal = what.inputs->journal.steps;
  scene_.orders.emplace_back(std::move(order));
  work.begun = std::move(what);
  here.turns.emplace(where.running, std::move(work));
}

void bot_hosts::on(bot_turn_ended&& event) {
  const auto host = hosts_.find(event.host);
  if (host == hosts_.end())
    return;
  const auto work = host->second.turns.find(event.result.id);
  if (work == host->second.turns.end())
    return;
  auto begun = std::move(work->second.begun);
  const auto& turn = begun.turn;
  const bool gorged = event.result.error && event.result.error->starts_with(out_of_memory);
  const auto passed = value(scene_.now.steady) -
                      value(std::max(work->second.since, host->second.idle_since)); // it may have waited for others
  const auto took = passed - std::min(passed, work->second.starved_ms);
  host->second.turns.erase(work);
  host->second.idle_since = scene_.now.steady;
  host_failures_ = 0;
  const auto found = queue_.find(turn.user);
  if (found == nullptr)
    return;
  if (found->running != event.result.id)
    return queue_.list(turn.user, *found);
  found->running = 0;
  found->suspect = found->suspect || gorged;
  if (gorged)
    wary_until_ = scene_.now.steady + scene_.rules.wary_ms;

  if (!event.result.error)
    event.result.error = judge_result(event.result);
  if (!event.result.error) {
    longest_turn_ms_ = std::max(longest_turn_ms_, took);
    longest_cpu_ms_ = std::max(longest_cpu_ms_, event.cpu_ms);
  }
  conclude(event.host, std::move(begun), std::move(event.result));
}

void bot_hosts::on(bot_host_ready&& event) {
  if (auto found = hosts_.find(event.host); found != hosts_.end()) {
    found->second.ready = true;
    found->second.idle_since = scene_.now.steady;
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
      turn.deadline = std::min(turn.deadline + event.ms, turn.deadline_max);
    }
}

void bot_hosts::on(bot_host_overdrawn&& event) {
  const auto found = hosts_.find(event.host);
  if (found != hosts_.end() && !found->second.turns.empty() && !found->second.turns.begin()->second.in_full)
    found->second.turns.begin()->second.deadline = scene_.now.steady;
}

std::uint64_t bot_hosts::start_host(log_index release, bool suspects) {
  hosts_[++last_host_] = {release, scene_.program_of(release), suspects};
  scene_.orders.push_back(start_bot_host{last_host_, release, suspects});
  return last_host_;
}

/// With the brake on a turn may take ten times as long. Who waits there and has not failed yet shall not wait for all
/// of that, but every attempt comes to its end the second time.
void bot_hosts::make_way_in_ward() {
  if (ward_ == 0 || queue_.ready(true).empty() || hosts_.at(ward_).turns.empty() || scene_.standing.program.network)
    return;
  const auto& turn = hosts_.at(ward_).turns.begin()->second;
  const auto at_work = queue_.find(turn.user), waits = queue_.find(queue_.ready(true).front());
  if (scene_.now.steady < turn.since + scene_.standing.program.turn_timeout_ms + told_late_ms || at_work == nullptr ||
      at_work->gave_way || waits == nullptr || waits->ahead.attempts > 0)
    return;
  at_work->gave_way = true;
  scene_.orders.push_back(stop_bot_host{ward_});
  lose_host(ward_, {}, fault::none);
}

void bot_hosts::step() {
  // A turn that takes too long takes its process with it.
  for (auto next = hosts_.begin(); next != hosts_.end();) {
    const auto host = next++;
    if (std::any_of(host->second.turns.begin(), host->second.turns.end(),
                    [&](const auto& turn) { return turn.second.deadline <= scene_.now.steady; })) {
      scene_.orders.push_back(stop_bot_host{host->first});
      lose_host(host->first, "it took longer than " + std::to_string(host->second.program.turn_timeout_ms) + " ms",
                fault::overdue);
    }
  }
  make_way_in_ward();
  // A new release gets new hosts; the old ones finish what they have begun.
  const auto outdated = [&](std::uint64_t id) {
    return id != 0 && hosts_.at(id).release != scene_.standing.row.release;
  };
  if (outdated(main_))
    main_ = 0;
  if (outdated(ward_) || (ward_ != 0 && !has_suspects() && hosts_.at(ward_).turns.empty() && hosts_.at(ward_).ready &&
                          hosts_.at(ward_).idle_since + scene_.rules.ward_idle_ms <= scene_.now.steady))
    ward_ = 0;
  std::erase_if(hosts_, [&](const auto& each) {
    const bool over = each.first != main_ && each.first != ward_ && !each.second.is_pinned && each.second.turns.empty();
    if (over)
      scene_.orders.push_back(stop_bot_host{each.first});
    return over;
  });
  if (start_host_at_ > scene_.now.steady)
    return;
  if (main_ == 0)
    main_ = start_host(scene_.standing.row.release, false);
  if (ward_ == 0 && has_suspects() && start_ward_at_ <= scene_.now.steady)
    ward_ = start_host(scene_.standing.row.release, true);
}

/// Whoever was at work there begins anew. At fault is who was overdue, or who was alone; else all of them are suspects.
/// A program that does not even start has no turn to blame: it would make a dead letter of everybody's message.
void bot_hosts::lose_host(std::uint64_t id, const std::string& why, fault whose) {
  const auto turns = std::move(hosts_.at(id).turns);
  const bool is_pinned = hosts_.at(id).is_pinned, has_run = !turns.empty() && whose != fault::of_the_program;
  hosts_.erase(id);
  if (main_ == id)
    main_ = 0;
  if (ward_ == id) {
    ward_ = 0;
    start_ward_at_ = scene_.now.steady + scene_.rules.ward_rest_ms;
  }
  ++scene_.counts.hosts_lost;
  if (!has_run)
    scene_.counts.last_failure = scene_.counts.last_cause = why;
  if (is_pinned) {
    lose_pinned_host(id, has_run);
  } else if (!has_run) {
    start_host_at_ = scene_.after(scene_.rules.host_start, ++host_failures_);
  } else {
    if (scene_.now.steady < wary_until_)
      start_host_at_ = scene_.now.steady + scene_.rules.wary_rest_ms;
    wary_until_ = scene_.now.steady + scene_.rules.wary_ms;
  }
  for (const auto& [turn_id, turn] : turns) {
    const auto found = queue_.find(turn.user);
    if (found == nullptr)
      continue;
    if (found->running != turn_id) {
      queue_.list(turn.user, *found);
      continue;
    }
    found->running = 0;
    const bool at_fault =
        whose == fault::overdue ? turn.deadline <= scene_.now.steady : whose == fault::unknown && turns.size() == 1;
    found->suspect = found->suspect || whose == fault::unknown || at_fault;
    if (at_fault && (whose != fault::overdue || turn.in_full))
      queue_.fail_turn(turn.begun, why);
    else if (turn.begun.is_given_up() || turn.begun.turn.outside != found->ahead.outside)
      queue_.run_again(turn.begun); // what it has got from outside is not asked for twice
    else
      queue_.list(turn.user, *found);
  }
}

steady_ms bot_hosts::next_step() const {
  auto at = next_pinned_step();
  for (const auto& [id, host] : hosts_)
    for (const auto& [turn_id, turn] : host.turns)
      at = std::min(at, turn.deadline);
  if (main_ == 0)
    at = std::min(at, start_host_at_);
  if (ward_ == 0 && has_suspects())
    at = std::min(at, std::max(start_host_at_, start_ward_at_));
  if (ward_ != 0 && hosts_.at(ward_).ready && hosts_.at(ward_).turns.empty())
    at = std::min(at, hosts_.at(ward_).idle_since + scene_.rules.ward_idle_ms);
  return at;
}

void bot_hosts::stop_all() {
  for (const auto& [id, each] : hosts_)
    scene_.orders.push_back(stop_bot_host{id});
  hosts_.clear();
  fetching_.clear();
  pinned_.clear();
  main_ = ward_ = 0;
}

void bot_hosts::forgive() {
  start_host_at_ = start_ward_at_ = wary_until_ = {};
  host_failures_ = longest_turn_ms_ = longest_cpu_ms_ = 0;
  scene_.counts.last_failure.clear();
  scene_.counts.last_cause.clear();
}

void bot_hosts::show(bot_picture& out) const {
  for (const auto& [id, each] : hosts_)
    out.running += each.turns.size();
  const auto main = hosts_.find(main_);
  out.host = main == hosts_.end() ? "none" : main->second.ready ? "ready" : "starting";
}

} // namespace signet
