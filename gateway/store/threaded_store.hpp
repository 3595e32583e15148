#pragma once
// One thread commits the changes of all accounts, many at a time. A failed commit ends the process with exit code 71.

#include "gateway/store/store.hpp"

#include <condition_variable>

namespace signet::gateway {

class threaded_store final : public store {
public:
  /// Commits what has been submitted.
  ~threaded_store() override;

private:
  void submit(pending_change what) override;
  void wait_until(stage reached) override;
  void commit_changes();

  /// The cluster may confirm a commit after the store has ended.
  struct change_queue {
    bool is_ready() const;

    std::mutex mutex;
    std::condition_variable changed;
    std::vector<pending_change> changes;
    std::size_t unconfirmed_commits = 0;
    bool is_urgent = false, delays_batches = false, is_committing = false, is_stopping = false;
  };
  const std::shared_ptr<change_queue> queue_ = std::make_shared<change_queue>();
  std::jthread thread_{[this] { commit_changes(); }};
};

} // namespace signet::gateway
