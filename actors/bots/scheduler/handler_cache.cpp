#include "actors/bots/scheduler/handler_cache.hpp"

#include <cassert>

namespace signet {
namespace {

/// For each MiB of the program's memory limit.
constexpr std::size_t cached_handlers_per_mib = 4, cached_journal_bytes_per_mib = std::size_t{64} * 1024;
/// A long journal that was used within this time is not evicted. Otherwise several large fan-outs would evict each
/// other, and every answer would cause a replay.
constexpr std::uint64_t recently_used_ms = 10'000;

} // namespace

const handler_cache::entry* handler_cache::find(const permalink& user, std::uint64_t invocation) const {
  const auto found = by_user_.find(user);
  return found != by_user_.end() && found->second->invocation == invocation ? &*found->second : nullptr;
}

handler_cache::entry& handler_cache::touch(const permalink& user, std::uint64_t invocation) {
  if (find(user, invocation) == nullptr) {
    erase(user);
    by_user_.emplace(user, entries_.insert(entries_.end(), {user, invocation}));
  }
  entries_.splice(entries_.end(), entries_, by_user_.at(user));
  entries_.back().used_at = context_.now.steady;
  return entries_.back();
}

bots::handler_cache_order handler_cache::use(const permalink& user, std::uint64_t invocation, std::uint64_t host) {
  auto& used = touch(user, invocation);
  if (used.host != host || used.seen == 0) {
    drop(std::exchange(used.host, host), std::exchange(used.key, ++last_key_));
    used.seen = 0;
  }
  return {used.key, static_cast<std::uint32_t>(std::exchange(used.seen, 0)), std::exchange(dropped_[host], {})};
}

void handler_cache::keep(const permalink& user, std::uint64_t invocation, std::uint64_t host, std::uint64_t key,
                         journal summary) {
  auto& kept = touch(user, invocation);
  const bool is_confirmed = key != 0 && kept.key == key;
  if (!is_confirmed) // the entry was erased during the run
    drop(host, key);
  kept.seen = is_confirmed ? summary.length() : 0;
  follow(user, invocation, std::move(summary));
}

void handler_cache::follow(const permalink& user, std::uint64_t invocation, journal summary) {
  auto& kept = touch(user, invocation);
  assert(kept.seen <= summary.length());
  size_bytes_ += summary.size_bytes - kept.summary.size_bytes;
  kept.summary = std::move(summary);
  evict();
}

void handler_cache::postpone_continuations(const permalink& user, std::uint64_t invocation, std::size_t length) {
  constexpr std::uint8_t doublings_max = 16;
  auto& kept = touch(user, invocation);
  kept.discarded_continuations = std::min<std::uint8_t>(kept.discarded_continuations + 1, doublings_max);
  kept.continues_from = length + (std::size_t{1} << kept.discarded_continuations);
}

void handler_cache::erase(const permalink& user) {
  const auto found = by_user_.extract(user);
  if (!found)
    return;
  drop(found.mapped()->host, found.mapped()->key);
  size_bytes_ -= found.mapped()->summary.size_bytes;
  entries_.erase(found.mapped());
}

void handler_cache::clear() {
  while (!entries_.empty())
    erase(entries_.front().user);
}

void handler_cache::drop(std::uint64_t host, std::uint64_t key) {
  if (const auto found = dropped_.find(host); found != dropped_.end() && key != 0)
    found->second.push_back(key);
}

void handler_cache::evict() {
  const std::size_t mib = context_.standing.program.memory_mib;
  const auto is_too_large = [&] {
    return entries_.size() > mib * cached_handlers_per_mib || size_bytes_ > mib * cached_journal_bytes_per_mib;
  };
  for (auto next = entries_.begin(); next != entries_.end() && is_too_large();)
    if (const auto& each = *next++;
        each.summary.length() < long_journal || each.used_at + recently_used_ms <= context_.now.steady)
      erase(each.user);
}

} // namespace signet
