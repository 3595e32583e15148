#include "actors/bots/bot_hosts.hpp"

#include "actors/bots/actor_turns.hpp"
#include "actors/bots/turn_judge.hpp"

#include <algorithm>

namespace signet {
namespace {

constexpr std::size_t turns_ahead = 16;     ///< for each turn that the program runs at once, so that it never waits for us
constexpr std::size_t turns_ahead_max = 64;
constexpr std::uint64_t starved_times_max = 20;  ///< the time a turn may take, on a machine that has none for bots; the brake needs ten
constexpr std::uint64_t told_late_ms = 200;      ///< that a process was held, at most
/// How the error of a handler begins that has used up the memory of its process, which ends by itself then: bots/sdk/program/serve.cpp.
constexpr std::string_view out_of_memory = "std::bad_alloc";

bool reads_object(const bot_outside_call& call) { return call.name.starts_with(bots::object_url); }

/// With what turns have written that are not in the log yet.
std::string latest_object(bot_reads& reads, const conversation_queue& queue, std::string_view url) {
  const auto which = permalink::parse(url.substr(bots::object_url.size())).value_or(permalink{});
  const bots::outgoing* latest = nullptr;
  for (const auto& turn : queue.ended())
    for (const auto& message : turn.messages)
      latest = message.version.number != 0 && message.version.object == which ? &message : latest;
  return latest != nullptr ? bots::object_answer(latest->version, latest->type, latest->body) : reads.object(which);
}

/// Whether it writes an object that has changed since it was read. Then it is given the new one.
bool renew_objects(bot_reads& reads, const conversation_queue& queue, bots::turn_result& result) {
  bool changed = false;
  for (auto& call : result.outside) {
    const auto writes = [&](const bots::outgoing& each) { return each.version.number != 0 && call.name.ends_with(each.version.object.hex()); };
    if (call.name.starts_with(bots::object_url) && std::ranges::any_of(result.messages, writes)) {
      const auto before = std::exchange(call.answer, latest_object(reads, queue, call.name));
      changed = changed || before != call.answer;
    }
  }
  return changed;
}

} // namespace

void bot_hosts::begin_turns() {
  begin_turns(main_, false, std::min(turns_ahead_max, scene_.standing.program.parallel * turns_ahead));
  begin_turns(ward_, true, 1);
}

void bot_hosts::begin_turns(std::uint64_t host, bool suspects, std::size_t at_once) {
  auto& ready = queue_.ready(suspects);
  const auto here = hosts_.find(host);
  if (here == hosts_.end() || !here->second.ready)
    return;
  for (auto& again = queue_.unfinished(suspects); !again.empty() && here->second.turns.size() < at_once; again.pop_front())
    if (auto* where = queue_.find(again.front().turn.user); where != nullptr && where->running == again.front().id)
      run(host, std::move(again.front()), *where);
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
  const std::uint64_t all = scene_.standing.program.turn_timeout_ms;
  return is_wary(host) ? std::clamp(longest_turn_ms_ * 4, all / scene_.rules.wary_part, all) : all;
}

void bot_hosts::begin_turn(std::uint64_t host, const permalink& user, conversation& what) {
  bot_turn turn;
  turn.user = user;
  turn.number = what.ahead.turn + 1;
  turn.attempt = what.ahead.attempts + 1;
  turn.cause = what.tasks.front();
  turn.release = hosts_[host].release;
  turn.now = scene_.now.wall;
  scene_.random.fill(turn.seed.raw);
  turn.outside = turn.cause.letter != 0 && what.ahead.attempts == 0 ? scene_.reads.outside_of(turn.cause.letter) : what.ahead.outside;
  std::erase_if(turn.outside, reads_object);  // each attempt reads anew
  if (turn.cause.mail.answers && turn.cause.letter == 0 && !what.party.calling)  // too late, or never asked for
    return queue_.end_turn(std::move(turn), {});
  run(host, {std::move(turn)}, what);
}

void bot_hosts::run(std::uint64_t host, turn_so_far what, conversation& where) {
  const auto user = what.turn.user;
  auto& here = hosts_[host];
  const auto each = time_of_a_turn(host);
  const auto time = each * (1 + here.turns.size() / scene_.standing.program.parallel);
  auto deadline = scene_.now.steady + time + (host == ward_ ? told_late_ms : 0);
  for (const auto& [id, before] : here.turns)  // they may have been given more time: the first one in the queue is judged first
    deadline = std::max(deadline, before.deadline + 1);
  turn_at_work work{user, {}, scene_.now.steady, deadline, std::max(deadline, scene_.now.steady + time * starved_times_max),
                    !is_wary(host)};
  auto& turn = what.turn;
  turn.release = here.release;
  what.id = where.running = queue_.next_turn_id();
  scene_.orders.push_back(run_bot_turn{host, what.id, user, turn.number, turn.attempt, turn.cause, turn.now, turn.seed, turn.outside, where.memory,
                                       is_wary(host) ? std::max(longest_cpu_ms_ * 4, scene_.rules.wary_cpu_ms) : 0, where.party.actor, what.rows,
                                       what.is_given_up() ? std::optional{turn.error} : std::nullopt, scene_.standing.program.wants_signatures});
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
  const auto passed = value(scene_.now.steady) - value(std::max(work->second.since, host->second.idle_since));  // it may have waited for others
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

void bot_hosts::conclude(std::uint64_t host, turn_so_far what, bots::turn_result result) {
  auto& where = *queue_.find(what.turn.user);
  const bool asks_object = !result.error && result.http && result.http->request.url.starts_with(bots::object_url);
  if (asks_object)
    result.outside.push_back({result.http->request.url, latest_object(scene_.reads, queue_, result.http->request.url)});
  const bool has_new_objects = asks_object || (!result.error && renew_objects(scene_.reads, queue_, result));
  if (has_new_objects && !outside_fits(result))
    result.error = "the objects that it reads hold more than " + std::to_string(bot_outside_bytes_max) + " bytes";
  if (!result.error || outside_fits(result))
    what.turn.outside = outside_of(result);
  if (!result.error && has_new_objects)
    return run(host, std::move(what), where);
  if (!result.error && result.read) {
    result.error = read_rows(scene_, queue_, *result.read, what);
    if (!result.error)
      return run(host, std::move(what), where);
  } else if (!result.error && result.http) {
    where.running = what.id;
    scene_.orders.push_back(fetch_for_bot{what.id, *result.http});
    fetching_.try_emplace(where.running, std::move(what), std::move(result));
    return;
  } else if (!result.error) {
    auto turn = what.turn;
    result.error = take_result(scene_, queue_, what, result, turn);
    if (!result.error) {
      where.suspect = where.suspect && what.is_given_up();
      return queue_.end_turn(std::move(turn), std::move(result.messages));
    }
  }
  queue_.fail_turn(std::move(what), *result.error, result.trace, result.rule);
  scene_.counts.last_cause = "a handler failed";
}

void bot_hosts::on(bot_fetched&& event) {
  auto fetched = fetching_.extract(event.id);
  auto* where = fetched ? queue_.find(fetched.mapped().first.turn.user) : nullptr;
  if (where == nullptr || where->running != event.id)
    return;
  where->running = 0;
  auto& [what, asked] = fetched.mapped();
  const bool is_of_files = asked.http->request.url.starts_with(bots::file_url);
  if (event.how == bot_fetched::kind::answered) {
    if (!asked.http->name.empty() || !is_of_files)
      asked.outside.push_back({asked.http->name, std::move(event.text)});
    if (outside_fits(asked)) {
      what.turn.outside = outside_of(asked);
      return queue_.run_again(std::move(what));
    }
    event.text = "its outside calls hold more than " + std::to_string(bot_outside_bytes_max) + " bytes";
  }
  asked.rule.outage = event.how != bot_fetched::kind::away ? "" : is_of_files ? "files" : asked.http->name;
  queue_.fail_turn(std::move(what), event.text, {}, asked.rule);
  scene_.counts.last_cause = "a request failed";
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

std::uint64_t bot_hosts::start_host(bool suspects) {
  hosts_[++last_host_].release = scene_.standing.row.release;
  scene_.orders.push_back(start_bot_host{last_host_, scene_.standing.row.release, suspects});
  return last_host_;
}

/// With the brake on a turn may take ten times as long. Who waits there and has not failed yet shall not wait for all of that, but every
/// attempt comes to its end the second time.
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
      lose_host(host->first, "it took longer than " + std::to_string(scene_.standing.program.turn_timeout_ms) + " ms", fault::overdue);
    }
  }
  make_way_in_ward();
  // A new release gets new hosts; the old ones finish what they have begun.
  const auto outdated = [&](std::uint64_t id) { return id != 0 && hosts_.at(id).release != scene_.standing.row.release; };
  if (outdated(main_))
    main_ = 0;
  if (outdated(ward_) || (ward_ != 0 && !has_suspects() && hosts_.at(ward_).turns.empty() && hosts_.at(ward_).ready &&
                          hosts_.at(ward_).idle_since + scene_.rules.ward_idle_ms <= scene_.now.steady))
    ward_ = 0;
  std::erase_if(hosts_, [&](const auto& each) {
    const bool over = each.first != main_ && each.first != ward_ && each.second.turns.empty();
    if (over)
      scene_.orders.push_back(stop_bot_host{each.first});
    return over;
  });
  if (start_host_at_ > scene_.now.steady)
    return;
  if (main_ == 0)
    main_ = start_host(false);
  if (ward_ == 0 && has_suspects() && start_ward_at_ <= scene_.now.steady)
    ward_ = start_host(true);
}

/// Whoever was at work there begins anew. At fault is who was overdue, or who was alone; else all of them are suspects. A program
/// that does not even start has no turn to blame: it would make a dead letter of everybody's message.
void bot_hosts::lose_host(std::uint64_t id, const std::string& why, fault whose) {
  const auto turns = std::move(hosts_.at(id).turns);
  hosts_.erase(id);
  if (main_ == id)
    main_ = 0;
  if (ward_ == id) {
    ward_ = 0;
    start_ward_at_ = scene_.now.steady + scene_.rules.ward_rest_ms;
  }
  ++scene_.counts.hosts_lost;
  if (turns.empty() || whose == fault::of_the_program) {
    scene_.counts.last_failure = scene_.counts.last_cause = why;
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
    const bool at_fault = whose == fault::overdue ? turn.deadline <= scene_.now.steady : whose == fault::unknown && turns.size() == 1;
    found->suspect = found->suspect || whose == fault::unknown || at_fault;
    if (at_fault && (whose != fault::overdue || turn.in_full))
      queue_.fail_turn(turn.begun, why);
    else if (turn.begun.is_given_up() || (turn.begun.turn.cause.letter == 0 && turn.begun.turn.outside != found->ahead.outside))
      queue_.run_again(turn.begun);  // what it has got from outside is not asked for twice
    else
      queue_.list(turn.user, *found);
  }
}

steady_ms bot_hosts::next_step() const {
  auto at = never;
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
