#pragma once
// The settings of an actor system.

#include <caf/actor_system_config.hpp>
#include <thread>

namespace signet {

struct caf_config : caf::actor_system_config {
  explicit caf_config(std::int64_t threads) {
    // 300 messages a turn: a busy actor shares its worker. `sharing` wakes faster and idles quieter on few cores.
    set("scheduler.max-throughput", std::size_t{300});
    const auto cores = std::max(2U, std::thread::hardware_concurrency());
    const auto workers = threads > 0 ? static_cast<std::size_t>(threads) : std::size_t{cores};
    set("scheduler.max-threads", workers);
    set("scheduler.policy", workers <= 4 ? caf::atom("sharing") : caf::atom("stealing"));
  }
};

} // namespace signet
