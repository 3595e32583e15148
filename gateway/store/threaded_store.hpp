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

  std::mutex mutex_;
  std::condition_variable has_changes_;
  std::vector<pending_change> changes_;
  bool is_urgent_ = false, is_committing_ = false, is_stopping_ = false;
  std::jthread thread_{[this] { commit_changes(); }};
};

} // namespace signet::gateway
