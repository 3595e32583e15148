#pragma once
// The processes in which steps run. They are on this node and run no turns, so a step that blocks or crashes delays no
// handler, and a faulty handler interrupts no step.
//
// A thread cannot be stopped from outside. If a step ignores the request to stop, its process takes no new steps, and
// is ended when its other steps have finished. A process that no longer answers requests is ended with its steps.

#include "actors/bots/scheduler/handler_cache.hpp"

#include <set>

namespace signet {

/// Steps share a process only within a pool.
struct step_pool {
  static constexpr std::uint8_t shared = 0, isolated = 4; ///< those in between divide the steps of a crashed process
  log_index release{};
  std::uint8_t number = shared;
  auto operator<=>(const step_pool&) const = default;
};

class step_hosts {
public:
  step_hosts(scheduler_context& context, handler_cache& cache) : context_{context}, cache_{cache} {}

  /// Also true of a host that has ended.
  static bool is_step_host(std::uint64_t id) { return id >> 62 == 1; }
  /// A ready host with a free slot, which is `preferred` if possible. 0: there is none yet, and one may have been
  /// started.
  std::uint64_t choose(const step_pool& pool, std::uint64_t preferred);
  void add_run(std::uint64_t id, std::uint64_t run);
  void end_run(std::uint64_t id, std::uint64_t run);
  /// Asks the program to stop it. It keeps its slot until it has ended.
  void stop_run(std::uint64_t id, std::uint64_t run);
  /// Checks that the program still answers, with a request under the unused id `run`.
  void probe(std::uint64_t id, std::uint64_t run);
  /// A host that has not answered in time. 0: there is none.
  std::uint64_t find_blocked() const;
  /// Without those that were asked to stop.
  std::set<std::uint64_t> runs_of(std::uint64_t id) const;

  void on(const bot_host_ready& event);
  void on(const bot_host_outdated& event);
  void on(const bot_host_starved& event);
  /// Whether the process has only ever run one step, so that this step has caused the end.
  bool on(const bot_host_ended& event);

  /// Ends the hosts that are no longer needed.
  void step();
  steady_ms next_step() const;
  void stop_all();

private:
  struct host {
    step_pool pool;
    std::size_t slots = 0;
    steady_ms idle_since{};
    bool is_ready = false, is_outdated = false;
    std::set<std::uint64_t> runs{};
    std::map<std::uint64_t, steady_ms> stopping{}; ///< with the times by which they must have ended
    std::uint64_t probe = 0;
    steady_ms probe_deadline = never;

    steady_ms retires_at() const;
  };
  struct start_failures {
    std::uint64_t count = 0;
    steady_ms retry_at{};
  };

  void start(const step_pool& pool);
  void stop(std::uint64_t id);
  steady_ms ends_at(const host& what) const;

  scheduler_context& context_;
  handler_cache& cache_;
  std::map<std::uint64_t, host> hosts_;
  std::map<step_pool, start_failures> failures_;
  std::uint64_t last_id_ = std::uint64_t{1} << 62; // the hosts of turns count from 1, or have the highest bit
};

} // namespace signet
