#pragma once
// The settings of an actor system.

#include "actors/supervision/scheduler.hpp"

#include <caf/actor_system_config.hpp>
#include <thread>

namespace signet {

struct caf_config : caf::actor_system_config {
  explicit caf_config(std::int64_t threads) {
    // 300 messages a turn: a busy actor shares its worker.
    set("scheduler.max-throughput", std::size_t{300});
    const auto cores = std::max(2U, std::thread::hardware_concurrency());
    const auto workers = threads > 0 ? static_cast<std::size_t>(threads) : std::size_t{cores};
    set("scheduler.max-threads", workers);
    module_factories.emplace_back(make_scheduler);
  }
};

} // namespace signet
