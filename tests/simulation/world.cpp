#include "tests/simulation/world.hpp"

#include "messages/util/failpoints.hpp"
#include "storage/views/pruned.hpp"
#include "storage/verification/verify.hpp"
#include "tests/simulation/bots.hpp"
#include "tests/simulation/client.hpp"
#include "tests/simulation/front.hpp"
#include "tests/simulation/phone.hpp"
#include "tests/simulation/workload.hpp"

#include <algorithm>
#include <cmath>

namespace signet::simulation {

using namespace storage;

namespace {

constexpr wall_ms noon{1'700'000'000'000};
constexpr micros settle_within = 10'000 * ms;
/// The same when a node has to be taken in again, whose order may have been lost with a leader.
constexpr micros recover_within = 60'000 * ms;
/// The operator handles one dead letter at a time.
constexpr micros tend_letter_within = 150 * ms;
/// How often the views of one node are compared with the model while faults go on.
constexpr micros views_every = 200 * ms;
constexpr std::uint64_t events_max = 2'000'000;

world* current = nullptr;

} // namespace

void run_counts::add(const run_counts& other) {
  events += other.events;
  turns += other.turns;
  commits += other.commits;
  frames += other.frames;
  acknowledged += other.acknowledged;
  committed += other.committed;
  leaderships += other.leaderships;
  crashes += other.crashes;
  starts += other.starts;
  healed_in = std::max(healed_in, other.healed_in);
  for (std::size_t i = 0; i < deeds.size(); ++i)
    deeds[i] += other.deeds[i];
  for (std::size_t i = 0; i < happenings.size(); ++i)
    happenings[i] += other.happenings[i];
}

/// One thing that somebody wants of the cluster.
struct errand {
  world::request what;
  std::uint64_t who = 0;
  world::on_done then;
  bool done = false;
  std::uint64_t attempt = 0;
  chance how;
  errand(world::request r, std::uint64_t w, world::on_done t, std::uint64_t seed, std::uint64_t number)
    : what{std::move(r)}, who{w}, then{std::move(t)}, how{seed, 40 + w, number} {}
};

world::world(schedule what, std::filesystem::path scratch, trace_sink trace)
  : published(cast::get().size()),
    frame_{std::move(what.frame)},
    decisions_{std::move(what.decisions)},
    scratch_{std::move(scratch)},
    trace_{std::move(trace)},
    judge_{frame_.nodes},
    answers_{frame_.seed, 6} {
  for (std::size_t i = 0; i < frame_.nodes * frame_.nodes; ++i)
    links_.emplace_back(frame_.seed, i);
  current = this;
  set_commit_hook([](commit_moment when, const std::filesystem::path&) {
    if (current != nullptr)
      current->on_commit(when);
  });
  failpoints::set_handler([this](std::string_view name) {
    if (running_ != nullptr && name == "snapshot_taken")
      count(happening::log_forgotten);
    count(happening::snapshot_advanced, running_ != nullptr && name == "beginning_moved");
    count(happening::snapshot_installed, name == "arrival_compared");
    count(happening::rows_committed, name == "after_periodic_commit");
    count(happening::compacted, name == "rewriting_after_swap");
  });
  grown_ = frame_.founders > 1;
  for (std::size_t i = 0; i < frame_.nodes; ++i) {
    auto& x = nodes_.emplace_back();
    x.number = i;
    x.time.emplace(running_ms{value(steady(x))}, noon, false);
    x.older = frame_.begins_older && i < frame_.founders;
    x.directory = scratch_ / node_name(i);
    std::filesystem::remove_all(x.directory);
    if (i < frame_.founders) {
      member::found(options_of(x));
    } else if (grown_) {
      x.off = true;
      x.wanted = station::out;
    } else {
      x.arriving = true;
      member::make_blank(options_of(x));
    }
  }
}

world::~world() {
  set_commit_hook(nullptr);
  failpoints::set_handler(nullptr);
  current = nullptr;
}

// ---- time ------------------------------------------------------------------------------------------------------------

void world::at(micros when, std::function<void()> what) {
  future_.push({std::max(when, now_), ++event_numbers_, std::move(what)});
}

void world::on_node(std::size_t node, micros when, std::function<void()> what) {
  at(when, [=, this, what = std::move(what)] {
    nodes_[node].held.push_back(what);
    run_held(nodes_[node]);
  });
}

/// In the order in which it came, however pauses follow each other.
void world::run_held(node& x) {
  if (x.paused_until > now_)
    return at(x.paused_until, [this, &x] { run_held(x); });
  for (const auto& each : std::exchange(x.held, {}))
    each();
}

void world::run_until(micros end) {
  while (!future_.empty() && future_.top().at <= end) {
    auto what = std::move(const_cast<event&>(future_.top()).what);  // leaves the queue in the next line
    now_ = future_.top().at;
    future_.pop();
    if (++counts_.events > events_max)
      throw finding("the run does not end: too many events");
    what();
  }
  now_ = std::max(now_, end);
}

steady_ms world::steady(const node& x) const {
  return steady_ms{1'000 + static_cast<std::uint64_t>(static_cast<double>(now_) * x.speed / 1000)};
}
wall_ms world::wall(const node& x) const {
  return x.time->at(running_ms{value(steady(x))});
}
void world::look_at_clocks(node& x) {
  const auto heard = x.software->exchange_clocks(machine_clock(x), steady(x));
  clock_sight sight{running_ms{value(steady(x))}, machine_clock(x), false, heard.all};
  for (const auto& each : heard.others)
    sight.others.push_back({each.machine, each.judged});
  x.time->step(sight);
}
wall_ms world::machine_clock(const node& x) const {
  auto passed = static_cast<std::int64_t>(static_cast<double>(now_) * x.speed / 1000);
  return wall_ms{static_cast<std::uint64_t>(static_cast<std::int64_t>(value(noon)) + passed + x.wall_step_ms)};
}
wall_ms world::true_time() const { return wall_ms{value(noon) + now_ / 1000}; }
micros world::world_time(const node& x, steady_ms at) const {
  at = std::min(at, steady_ms{value(steady(x)) + 60'000});  // "never" is a long way off
  auto passed = static_cast<double>(value(at)) - 1'000;
  return static_cast<micros>(std::max(0.0, std::ceil(passed * 1000 / x.speed))) + 1;
}

std::optional<std::size_t> world::find_leader() const {
  std::optional<std::size_t> out;
  signet::term newest{};
  for (const auto& x : nodes_)
    if (x.software && x.software->leads_surely() && x.software->show().term >= newest) {
      newest = x.software->show().term;
      out = x.number;
    }
  return out;
}

// ---- what people ask -------------------------------------------------------------------------------------------------

void world::ask(std::size_t number, const request& what, on_answer then) {
  auto& x = nodes_[number];
  auto refused = [&](error why) {
    at(now_ + ms, [=, then = std::move(then)] { then(number, std::unexpected(why)); });
  };
  if (!x.software)
    return refused({ec::io, "not reachable"});
  running_ = &x;
  auto ticket = x.software->propose(what.entry, what.from_reserve, what.idempotent, steady(x));
  running_ = nullptr;
  if (!ticket)
    return refused(ticket.error());
  x.waiting[*ticket] = {std::move(then)};
  wake(x, now_ + 30);
}

void world::insist(request what, std::uint64_t who, on_done then) {
  ++unanswered_;
  insist_again(std::make_shared<errand>(std::move(what), who, std::move(then), frame_.seed, counts_.events));
}

void world::insist_again(std::shared_ptr<errand> what) {
  if (what->done)
    return;
  auto attempt = ++what->attempt;
  // Mostly to one's own node; when that does not help, elsewhere.
  auto node = attempt == 1 ? what->who % frame_.nodes : what->how.below(frame_.nodes);
  auto again = [this, what, attempt](micros pause) {
    at(now_ + pause, [this, what, attempt] {
      if (what->attempt == attempt)
        insist_again(what);
    });
  };
  again(what->how.between(300, 900) * ms);
  ask(node, what->what, [=, this](std::size_t from, result<entry_result> outcome) {
    if (what->done)
      return;
    if (outcome && answers_.permille(lost_answers_))
      return;  // sent again by the timer
    if (outcome) {
      what->done = true;
      --unanswered_;
      ++counts_.acknowledged;
      if (traced())
        say("client " + std::to_string(what->who) + " is answered by " + node_name(from) + ": " +
            std::string{name(outcome->kind)} + " at " + to_string(outcome->index) + " " + std::string{name(outcome->code)});
      what->then(from, *outcome);
      return;
    }
    // A node that is catching up refuses entries above the feature level that it has applied so far.
    if (outcome.error().code == ec::wrong_format && outcome.error().context.find(" needs cluster feature level ") != std::string::npos)
      return again(what->how.between(5, 40) * ms);
    switch (outcome.error().code) {
      case ec::io:
      case ec::not_leader:
      case ec::overloaded:
      case ec::disk_full:
      case ec::unknown_outcome: return again(what->how.between(5, 40) * ms);
      default: throw finding("a proposal was answered with: " + render(outcome.error()));
    }
  });
}

// ---- the run ---------------------------------------------------------------------------------------------------------

void world::run() {
  workload_ = workload::for_seed(*this);
  for (const auto& d : decisions_)
    at(d.at, [this, &d] { do_deed(d); });
  for (std::size_t i = 0; i < frame_.nodes; ++i)
    at(0, [this, i] { start_node(i); });
  for (micros when = views_every; when < frame_.faults_end; when += views_every)
    at(when, [this, which = (when / views_every) % frame_.nodes] {
      if (up(which) && !software(which).joining())
        judge_.check_views(store(which));
    });
  for (micros when = 500 * ms; when < frame_.faults_end; when += 500 * ms)
    at(when, [this] { operate(); });
  if (lets_go())
    let_go_until(frame_.faults_end);
  run_until(frame_.faults_end);
  heal_and_settle();
}

bool world::all_well(std::string* why_not) {
  auto no = [&](std::string why) {
    if (why_not != nullptr)
      *why_not = std::move(why);
    return false;
  };
  auto leader = find_leader();
  if (!leader)
    return no("nobody leads");
  if (unanswered_ > 0)
    return no(std::to_string(unanswered_) + " proposals are not answered");
  if (!grown_)
    return no("the cluster has not grown");
  for (const auto& x : nodes_) {
    if (x.arriving)
      return no(node_name(x.number) + " has not been taken in");
    if (x.wanted == station::out && !x.off)
      return no(node_name(x.number) + " has not been taken out");
  }
  auto best = nodes_[*leader].software->show();
  for (const auto& x : nodes_) {
    if (!x.software)
      continue;
    auto seen = x.software->show();
    if (seen.applied != best.applied || value(seen.applied) != value(judge_.committed()))
      return no(node_name(x.number) + " has applied " + to_string(seen.applied) + ", the leader " + to_string(best.applied));
  }
  if (read_pruning(store(*leader).read()).waits() && std::none_of(nodes_.begin(), nodes_.end(), [](const node& x) { return x.stays_down; }))
    return no("the beginning does not move");
  if (!read_users_waiting(nodes_[*leader].software->store().read(), cast::get().who(cast::bot).id(), {}, 1).empty())
    return no("the bot has not answered everybody");
  if (auto unfinished = workload_ ? workload_->find_unfinished(store(*leader).read()) : std::nullopt)
    return no(std::move(*unfinished));
  if (!clock_of_log_is_right())
    return no("a clock has led the time of the log away");
  if (!risen_ && std::none_of(nodes_.begin(), nodes_.end(), [](const node& x) { return x.older || x.stays_down; }))
    return no("the level has not risen");
  for (const auto& each : phones_)
    if (clock_of_log_is_right() && !each->content(nodes_[*leader].software->store()))
      return no("a phone has something to say, or to read");
  return true;
}

/// The release before lets a clock that is ahead take the time of the log with it: then nobody can log in.
bool world::clock_of_log_is_right() const {
  const auto leader = find_leader();
  return leader && value(read_applied(store(*leader).read()).last_time) < value(true_time()) + 50'000;
}

void world::heal_and_settle() {
  say("-- all faults end");
  healed_ = true;
  quiet_ = true;
  loss_ = doubling_ = delay_ = lost_answers_ = 0;
  reordering_ = false;
  for (auto& way : links_) {
    way.cut = way.muted = 0;
    way.held_until = 0;
  }
  std::set<std::size_t> behind(frame_.left_behind.begin(), frame_.left_behind.end());
  for (auto& x : nodes_) {
    x.armed.clear();
    x.slow_commit = 0;
    x.disk_low = x.disk_full = 0;
    x.disk_ends_at.reset();
    x.paused_until = 0;
    x.wall_step_ms = 0;
    x.speed = std::clamp(x.speed, 0.95, 1.05);
    if (behind.contains(x.number) && can_do_without(x)) {
      if (x.software)
        fell(x, 0, "stays down");
      x.stays_down = true;
    } else {
      behind.erase(x.number);
      start_node(x.number);
    }
    wake(x, now_);
  }
  auto begun = now_;
  // A new entry through every node that is up.
  std::size_t fresh = 0;
  for (auto& x : nodes_)
    if (!x.off && !behind.contains(x.number)) {
      ++fresh;
      security_event what;
      what.what.kind = "login_failed";
      what.what.detail = "after the faults, by " + node_name(x.number);
      insist({security_events_entry({&what, 1}), true, false}, x.number, [&fresh](std::size_t, const entry_result&) { --fresh; });
    }
  std::string why = "nothing was tried";
  bool well = false;
  const bool members_change = changes_wait();
  // New entries wait for nobody who comes or goes.
  std::uint64_t letters_max = 0;
  const auto within = [&] {
    for (auto& x : nodes_)
      if (x.software)
        letters_max = std::max(letters_max, x.software->store().read().count(table::dead_letters::ref));
    return (members_change && fresh == 0 ? recover_within : settle_within) + letters_max * tend_letter_within;
  };
  while (!well && now_ < begun + within()) {
    run_until(now_ + 50 * ms);
    operate();
    well = fresh == 0 && all_well(&why);
  }
  if (!well)
    throw finding(std::to_string(within() / ms / 1'000) + " s after the faults ended all is not well: " +
                  (fresh > 0 ? std::to_string(fresh) + " new entries are not committed; " + why : why));
  counts_.healed_in = now_ - begun;
  bool first = true;
  for (auto& x : nodes_) {
    if (!x.software)
      continue;
    if (std::exchange(first, false)) {
      judge_.check_acknowledged(x.software->store());
      for (const auto& each : phones_)
        each->check(x.software->store());
      if (workload_)
        workload_->check(x.software->store().read());
    } else {
      judge_.check_views(x.software->store());
    }
  }
  counts_.committed = value(judge_.committed());
  counts_.leaderships = judge_.leaderships();
  check_trailer();
  if (frame_.seed % 64 == 0 || lets_go())
    verify_stores();
}

void world::verify_stores() {
  for (auto& x : nodes_) {
    if (x.off)
      continue;
    x.people.reset();
    x.bot.reset();
    x.workload_bot.reset();
    x.software.reset();
    verify_options how;
    how.scratch = scratch_;
    how.map_bytes = 64ULL << 20;
    auto report = verify_here(x.directory, how);
    if (!report)
      throw finding("verify of " + node_name(x.number) + ": " + render(report.error()));
    const bool catches_up = x.stays_down && report->level == verify_level::needs_resync &&
                            (report->findings.front().kind == "husk" || report->findings.front().kind == "beginning");
    if (report->level != verify_level::clean && !catches_up)
      throw finding("verify of " + node_name(x.number) + " finds: " + report->findings.front().what);
  }
}

} // namespace signet::simulation
