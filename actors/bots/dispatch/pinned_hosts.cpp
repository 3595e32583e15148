// The hosts of earlier releases. They run while turns that are pinned to them have something to do.
#include "actors/bots/dispatch/bot_hosts.hpp"

namespace signet {

void bot_hosts::run_pinned_turns() {
  for (auto next = pinned_.begin(); next != pinned_.end();) {
    const auto [release, is_isolated] = next->first;
    auto& pinned = next->second;
    if (pinned.host != 0 && is_retired(hosts_.at(pinned.host))) { // it finishes what it has begun
      const auto id = std::exchange(pinned.host, 0);
      hosts_.at(id).is_pinned = false;
      if (hosts_.at(id).turns.empty() && hosts_.erase(id) > 0)
        stop_host(id);
    }
    if (pinned.host == 0 && !pinned.waiting.empty() && pinned.start_at <= context_.now.steady) {
      pinned.host = start_host(release, is_isolated, node_for_extra_hosts());
      hosts_.at(pinned.host).is_pinned = true;
    }
    auto* here = pinned.host == 0 ? nullptr : &hosts_.at(pinned.host);
    for (; here != nullptr && here->ready && !pinned.waiting.empty() && takes_more(*here); pinned.waiting.pop_front())
      if (auto* where = queue_.find_running(pinned.waiting.front().turn.user, pinned.waiting.front().id))
        run(pinned.host, std::move(pinned.waiting.front()), *where);
    const bool is_idle =
        here == nullptr ||
        (here->turns.empty() && here->idle_since + context_.rules.extra_host_idle_ms <= context_.now.steady);
    if (!is_idle || !pinned.waiting.empty()) {
      ++next;
      continue;
    }
    if (hosts_.erase(pinned.host) > 0)
      stop_host(pinned.host);
    next = pinned_.erase(next);
  }
}

steady_ms bot_hosts::next_pinned_step() const {
  auto at = never;
  for (const auto& [key, pinned] : pinned_)
    if (pinned.host == 0)
      at = std::min(at, pinned.start_at);
    else if (const auto& here = hosts_.at(pinned.host); here.turns.empty() && pinned.waiting.empty())
      at = std::min(at, here.idle_since + context_.rules.extra_host_idle_ms);
  return at;
}

void bot_hosts::lose_pinned_host(std::uint64_t id, bool has_run) {
  for (auto& [key, pinned] : pinned_)
    if (pinned.host == id) {
      pinned.host = 0;
      pinned.failures = has_run ? 0 : pinned.failures + 1;
      pinned.start_at = has_run ? context_.now.steady + context_.rules.extra_host_restart_ms
                                : context_.after(context_.rules.host_start, pinned.failures);
    }
}

void bot_hosts::choose_releases_again() {
  for (auto& [key, pinned] : pinned_)
    std::ranges::move(std::exchange(pinned.waiting, {}), std::back_inserter(queue_.unfinished(key.second)));
}

} // namespace signet
