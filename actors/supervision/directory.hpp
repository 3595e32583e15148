#pragma once
// The current actor of each supervised service. Whoever must outlive a restart of a service looks it up for each
// request, and keeps no handle.

#include "actors/supervision/supervisor.hpp"

#include <map>
#include <mutex>

namespace signet::supervision {

/// Thread-safe. It keeps no actor alive.
class directory {
public:
  /// The child is entered under its id each time it starts. The directory must outlive its supervisor.
  child_spec list(child_spec spec) {
    spec.on_started = [this, id = spec.id](const caf::actor& started) {
      const std::lock_guard lock{mutex_};
      actors_.insert_or_assign(id, started.address());
    };
    return spec;
  }

  /// While the service does not run, the handle is null or its actor has ended. A request to either fails at once.
  template <class Handle = caf::actor>
  Handle find(std::string_view id) const {
    const std::lock_guard lock{mutex_};
    const auto found = actors_.find(id);
    return caf::actor_cast<Handle>(found == actors_.end() ? caf::actor_addr{} : found->second);
  }

  /// It may include services that have just ended.
  std::vector<caf::actor> all() const {
    const std::lock_guard lock{mutex_};
    std::vector<caf::actor> out;
    for (const auto& [id, address] : actors_)
      if (auto handle = caf::actor_cast<caf::actor>(address))
        out.push_back(std::move(handle));
    return out;
  }

private:
  mutable std::mutex mutex_;
  std::map<std::string, caf::actor_addr, std::less<>> actors_;
};

} // namespace signet::supervision
