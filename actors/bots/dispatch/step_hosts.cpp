#include "actors/bots/dispatch/step_hosts.hpp"

#include <algorithm>

namespace signet {
namespace {

/// The stack of a Python thread takes half of this.
constexpr std::size_t mib_per_step = 4;
/// Half of the sandbox's limit for threads.
constexpr std::size_t step_slots_max = 512;
constexpr std::size_t isolated_hosts_max = 4;

} // namespace

steady_ms step_hosts::host::retires_at() const {
  auto out = is_outdated ? steady_ms{} : never;
  for (const auto& [run, until] : stopping)
    out = std::min(out, until);
  return out;
}

std::uint64_t step_hosts::choose(const step_pool& pool, std::uint64_t preferred) {
  std::uint64_t usable = 0, retired = 0;
  std::size_t count = 0;
  bool is_starting = false;
  for (const auto& [id, each] : hosts_) {
    if (each.pool != pool)
      continue;
    ++count;
    is_starting = is_starting || !each.is_ready;
    if (!each.is_ready || each.runs.size() + each.stopping.size() >= each.slots)
      continue;
    if (each.retires_at() <= context_.now.steady)
      retired = id;
    else if (usable == 0 || id == preferred)
      usable = id;
  }
  if (usable != 0 || is_starting)
    return usable;
  const std::size_t after_crash_max = pool.number == step_pool::isolated ? isolated_hosts_max : 1;
  if (count >= (pool.number == step_pool::shared ? context_.rules.step_hosts_max : after_crash_max))
    return retired;
  start(pool);
  return 0;
}

void step_hosts::start(const step_pool& pool) {
  if (const auto failed = failures_.find(pool);
      failed != failures_.end() && context_.now.steady < failed->second.retry_at)
    return;
  const auto slots = std::min(context_.program_of(pool.release).memory_mib / mib_per_step, step_slots_max);
  hosts_.emplace(++last_id_, host{pool, pool.number == step_pool::isolated ? 1 : slots, context_.now.steady});
  context_.orders.emplace_back(start_bot_host{.host = last_id_, .release = pool.release, .runs_steps = true});
}

void step_hosts::add_run(std::uint64_t id, std::uint64_t run) {
  auto& where = hosts_.at(id);
  where.runs.insert(run);
  if (where.pool.number == step_pool::isolated) // what a step leaves running must not end the next one
    where.is_outdated = true;
}

void step_hosts::end_run(std::uint64_t id, std::uint64_t run) {
  const auto found = hosts_.find(id);
  if (found == hosts_.end())
    return;
  if (run == found->second.probe)
    found->second.probe_deadline = never;
  found->second.runs.erase(run);
  found->second.stopping.erase(run);
  found->second.idle_since = context_.now.steady;
  failures_.erase(found->second.pool);
}

void step_hosts::stop_run(std::uint64_t id, std::uint64_t run) {
  auto& where = hosts_.at(id);
  where.runs.erase(run);
  where.stopping.emplace(run, context_.now.steady + context_.rules.step_stop_ms);
  where.idle_since = context_.now.steady;
  run_bot_step order{id, {}};
  order.request.id = run;
  order.request.stop = true;
  context_.orders.emplace_back(std::move(order));
}

/// The request names a handler that is not cached, to which a program replies at once.
void step_hosts::probe(std::uint64_t id, std::uint64_t run) {
  auto& where = hosts_.at(id);
  if (where.probe_deadline != never)
    return;
  where.probe = run;
  where.probe_deadline = context_.now.steady + 2 * context_.rules.step_stop_ms;
  run_bot_step order{id, {}};
  order.request.id = run;
  order.request.contract = bots::contract_of_journals;
  order.request.step = 0;
  order.request.cache.emplace().from = 1;
  context_.orders.emplace_back(std::move(order));
}

std::uint64_t step_hosts::find_blocked() const {
  for (const auto& [id, each] : hosts_)
    if (each.probe_deadline <= context_.now.steady)
      return id;
  return 0;
}

std::set<std::uint64_t> step_hosts::runs_of(std::uint64_t id) const {
  const auto found = hosts_.find(id);
  return found == hosts_.end() ? std::set<std::uint64_t>{} : found->second.runs;
}

void step_hosts::on(const bot_host_ready& event) {
  if (const auto found = hosts_.find(event.host); found != hosts_.end()) {
    found->second.is_ready = true;
    found->second.idle_since = context_.now.steady;
  }
}

void step_hosts::on(const bot_host_outdated& event) {
  if (const auto found = hosts_.find(event.host); found != hosts_.end())
    found->second.is_outdated = true;
}

void step_hosts::on(const bot_host_starved& event) {
  if (const auto found = hosts_.find(event.host); found != hosts_.end() && found->second.probe_deadline != never)
    found->second.probe_deadline = found->second.probe_deadline + event.ms;
}

bool step_hosts::on(const bot_host_ended& event) {
  const auto found = hosts_.find(event.host);
  if (found == hosts_.end())
    return false;
  const auto& lost = found->second;
  const bool has_one_cause = event.has_begun && lost.pool.number == step_pool::isolated;
  auto& failed = failures_[lost.pool];
  failed.count = event.has_begun && !lost.runs.empty() ? 1 : failed.count + 1;
  failed.retry_at = context_.after(context_.rules.host_start, failed.count);
  if (!has_one_cause)
    context_.orders.emplace_back(tell_of_bot{"step_failed", "the process for steps", event.why});
  ++context_.counts.hosts_lost;
  stop(event.host);
  return has_one_cause;
}

steady_ms step_hosts::ends_at(const host& what) const {
  const bool is_usual = what.pool == step_pool{context_.standing.row.release};
  const auto idle_ms = is_usual ? context_.rules.step_host_idle_ms : context_.rules.extra_host_idle_ms;
  return what.runs.empty() && what.is_ready ? std::min(what.retires_at(), what.idle_since + idle_ms) : never;
}

void step_hosts::step() {
  for (auto next = hosts_.begin(); next != hosts_.end();)
    if (const auto& [id, each] = *next++; ends_at(each) <= context_.now.steady)
      stop(id);
}

steady_ms step_hosts::next_step() const {
  auto at = never;
  for (const auto& [id, each] : hosts_)
    at = std::min({at, ends_at(each), each.probe_deadline});
  for (const auto& [pool, failed] : failures_)
    if (failed.retry_at > context_.now.steady)
      at = std::min(at, failed.retry_at);
  return at;
}

void step_hosts::stop(std::uint64_t id) {
  context_.orders.emplace_back(stop_bot_host{id});
  cache_.forget_host(id);
  hosts_.erase(id);
}

void step_hosts::stop_all() {
  while (!hosts_.empty())
    stop(hosts_.begin()->first);
  failures_.clear();
}

} // namespace signet
