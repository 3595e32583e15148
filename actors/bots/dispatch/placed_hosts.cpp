// Decides on which node a turn runs, and how many turns a host is given.
//
// An actor belongs to one of the nodes that have a ready main host, by rendezvous hashing. A request carries all that
// its turn needs, so any host can run any turn: a host that would be idle takes the turns for which theirs is too busy.
#include "actors/bots/dispatch/bot_hosts.hpp"
#include "actors/bots/dispatch/rendezvous.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"

#include <algorithm>

namespace signet {
namespace {

constexpr std::size_t turns_ahead = 32; ///< for each turn that the program runs at once, so that it never waits for us
constexpr std::size_t turns_ahead_max = 64;

} // namespace

void bot_hosts::on(bot_nodes&& event) {
  for (const auto& name : event.others)
    nodes_.try_emplace(name);
  for (auto& [name, each] : nodes_) {
    each.hash = fnv1a(name.empty() ? event.self : name);
    const bool was_available = each.is_available;
    each.is_available = name.empty() || std::ranges::find(event.others, name) != event.others.end();
    if (each.is_available && !was_available) {
      each.start_at = {};
      each.failures = 0;
      each.failure.clear();
    }
  }
}

void bot_hosts::on(bot_host_lost&& event) {
  if (!hosts_.contains(event.host))
    return;
  stop_host(event.host);
  lose_host(event.host, event.why, fault::of_the_node);
}

// ---- which host takes which turn
// -------------------------------------------------------------------------------------

void bot_hosts::begin_placed_turns() {
  ready_hosts_.clear();
  for (const auto& [name, each] : nodes_)
    if (is_ready(each.main))
      ready_hosts_.push_back({each.hash, each.main, &hosts_.at(each.main)});
  resume_placed_turns();
  const auto is_open = [this](const ready_host& each) { return takes_more(*each.state); };
  const std::function<bool(const permalink&)> fits = [&](const permalink& user) { return is_open(home_of(user)); };
  auto& ready = queue_.ready();
  // A turn without a handler ends at once, and its actor may be ready again. takes_more() limits their number.
  while (!is_draining_ && !ready.empty() && queue_.takes_more() && std::ranges::any_of(ready_hosts_, is_open)) {
    if (const auto user = ready.take(fits))
      begin_if_due(home_of(*user).id, *user, false);
    else if (const auto idle = host_with_free_slot(); idle != 0 && !ready.empty())
      begin_if_due(idle, *ready.take(), false);
    else
      break;
  }
}

void bot_hosts::resume_placed_turns() {
  const auto is_open = [this](const ready_host& each) { return takes_more(*each.state); };
  const auto host_for = [&](const permalink& user) -> std::uint64_t {
    if (const auto here = nodes_.at("").main; use_files_.contains(user))
      return is_ready(here) && takes_more(hosts_.at(here)) ? here : 0;
    const auto& home = home_of(user);
    return is_open(home) ? home.id : host_with_free_slot();
  };
  auto& again = queue_.unfinished(false);
  for (std::size_t at = 0; at < again.size() && std::ranges::any_of(ready_hosts_, is_open);) {
    const auto id = host_for(again[at].turn.user);
    if (id == 0) {
      ++at;
      continue;
    }
    auto what = std::move(again[at]);
    again.erase(again.begin() + static_cast<std::ptrdiff_t>(at));
    resume(id, std::move(what));
  }
}

/// A host is given quick turns ahead, so that it never waits for the next one. Slow ones stay in the ready queue, where
/// other kinds can pass them.
bool bot_hosts::takes_more(const host& where) const {
  if (where.is_isolated)
    return where.turns.empty();
  const std::size_t slots = where.program.parallel;
  return where.turns.size() < slots || (where.turns.size() < std::min(turns_ahead_max, slots * turns_ahead) &&
                                        where.expected_ms < slots * (context_.rules.look_ahead_ms + where.transit_ms));
}

const bot_hosts::ready_host& bot_hosts::home_of(const permalink& user) const {
  return *std::ranges::max_element(ready_hosts_, {},
                                   [&](const ready_host& each) { return rendezvous_weight(each.node_hash, user); });
}

/// 0: there is none.
std::uint64_t bot_hosts::host_with_free_slot() const {
  const auto& least =
      *std::ranges::min_element(ready_hosts_, {}, [](const ready_host& each) { return each.state->turns.size(); });
  return least.state->turns.size() < least.state->program.parallel ? least.id : 0;
}

std::uint64_t bot_hosts::prefer_cached_host(std::uint64_t chosen, const turn_in_progress& what) const {
  if (!what.turn.marks.resumes || hosts_.at(chosen).is_isolated || use_files_.contains(what.turn.user))
    return chosen;
  const auto* cached = queue_.cache().find(what.turn.user, what.inputs->invocation->id);
  const bool is_usable = cached != nullptr && cached->seen >= long_journal &&
                         std::ranges::count(ready_hosts_, cached->host, &ready_host::id) > 0;
  return is_usable ? cached->host : chosen;
}

bool bot_hosts::is_ready(std::uint64_t host) const { return host != 0 && hosts_.at(host).ready; }

/// The isolation host and the hosts of earlier releases run on this node, unless only others can start the program.
const std::string& bot_hosts::node_for_extra_hosts() const {
  const auto& [own_name, own] = *nodes_.begin();
  if (own.failures > 0 && !is_ready(own.main))
    for (const auto& [name, each] : nodes_)
      if (each.is_available && is_ready(each.main))
        return name;
  return own_name;
}

/// The file service puts what a turn asks for into a directory of this node.
void bot_hosts::note_use_of_files(const host& where, const permalink& user, bots::turn_result& result) {
  const bool asks = !result.error && result.http && result.http->request.url.starts_with(bots::file_url);
  if (asks && !where.node.empty() && (where.is_isolated || where.is_pinned)) { // see node_for_extra_hosts
    result.error = "it needs a file, but the leader could not start the program";
    result.rule.outage = files_outage;
  } else if (asks) {
    use_files_.insert(user);
  } else if (!use_files_.empty() && !result.http && !result.read && !result.begin) {
    use_files_.erase(user);
  }
}

std::size_t bot_hosts::count_quick_turns() const {
  std::size_t out = 0;
  for (const auto& [id, each] : hosts_)
    if (each.expected_ms <= each.turns.size() * context_.rules.quick_turn_delay_ms)
      out += each.turns.size();
  return out;
}

std::uint64_t bot_hosts::expected_ms(const loaded_conversation& where) const {
  const auto found = turn_ms_.find(kind_of(where.party.actor));
  return found == turn_ms_.end() ? context_.rules.unmeasured_turn_ms : found->second;
}

/// A slow turn counts at once, and is forgotten over the next ones.
void bot_hosts::measure(const loaded_conversation& where, std::uint64_t took_ms) {
  const auto kind = kind_of(where.party.actor);
  if (const auto found = turn_ms_.find(kind); found != turn_ms_.end())
    found->second = std::max(took_ms, (3 * found->second + took_ms) / 4);
  else
    turn_ms_.emplace(kind, took_ms);
}

// ---- overdue turns on other nodes
// ------------------------------------------------------------------------------------

void bot_hosts::check(std::uint64_t id, host& where, std::uint64_t turn) {
  if (where.checked_until != never)
    return;
  where.checked_until = context_.now.steady + context_.rules.check_ms;
  context_.orders.push_back(check_bot_host{id, turn});
}

/// Only the time for which the other node has held the turn counts against it. All turns of the host have lost the
/// rest.
void bot_hosts::on(bot_host_checked&& event) {
  const auto found = hosts_.find(event.host);
  if (found == hosts_.end())
    return;
  found->second.checked_until = never;
  auto& turns = found->second.turns;
  const auto asked = turns.find(event.id);
  if (asked == turns.end() || asked->second.deadline > context_.now.steady)
    return;
  if (!event.held_ms)
    return on(bot_host_lost{event.host, "its node has not received a turn"});
  const auto& turn = asked->second;
  const auto given = value(turn.deadline) - value(turn.since);
  const auto allowed = given - std::min(given, turn.excused_ms);
  const auto left = allowed - std::min(allowed, *event.held_ms);
  const auto lost_ms = value(context_.now.steady) + left - value(turn.deadline);
  for (auto& [id, each] : turns) {
    each.excused_ms += lost_ms;
    each.deadline = each.deadline + lost_ms;
    each.deadline_max = each.deadline_max + lost_ms;
  }
  if (left == 0)
    end_overdue_host(event.host);
}

/// The planted bug STALE_EXECUTOR: a result is matched by its actor, and not by its host and run.
void bot_hosts::mistake_for_current(bot_turn_ended& event) {
  const auto lost = lost_runs_.extract(event.result.id);
  for (const auto& [id, each] : hosts_)
    for (const auto& [run_id, turn] : each.turns)
      if (lost && turn.user == lost.mapped()) {
        event.host = id;
        event.result.id = run_id;
      }
}

void bot_hosts::show_nodes(bot_picture& out) const {
  for (const auto& [name, each] : nodes_) {
    const bool is_up = is_ready(each.main);
    bot_picture::node shown{name,
                            each.main == 0 ? "none"
                            : is_up        ? "ready"
                                           : "starting",
                            0, each.runs, is_up ? "" : each.failure};
    for (const auto& [id, here] : hosts_)
      shown.running += here.node == name ? here.turns.size() : 0;
    out.nodes.push_back(std::move(shown));
  }
}

} // namespace signet
