#pragma once
// The thread of a running gateway that works on its home_mirror.

#include "gateway/replication/home_mirror.hpp"
#include "gateway/runtime/fiber_pool.hpp"
#include "gateway/runtime/handoff.hpp"

namespace signet::gateway {

/// Thread-safe.
class mirror_job {
public:
  explicit mirror_job(home_mirror& mirror);

  /// Starts a download unless the home has this edit.
  void note_edit(std::uint64_t edited);
  /// Waits until the home has the cluster's files, and the cluster has those of this account, if it names one.
  status synchronize(const std::string& account = {});
  std::uint64_t edited() const { return edited_; }

private:
  struct request {
    std::string account;
    handoff_ptr<status> done; ///< it may be null
  };
  void work();

  home_mirror& mirror_;
  handoff<request> requests_;
  std::atomic<std::uint64_t> edited_{0};
  fiber_pool thread_{1, 1};
};

} // namespace signet::gateway
