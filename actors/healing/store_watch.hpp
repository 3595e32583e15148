#pragma once
// STORE WATCH: a thread that looks through the store (storage/verification/patrol.hpp) in a small part of its time, again and again. Damage ends
// the process, which begins anew and heals.

#include "storage/lmdb/environment.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

namespace signet {

class store_watch {
public:
  /// A pass begins so long after the one before began, or when that has ended. `store` outlives this.
  store_watch(const storage::environment& store, std::filesystem::path data, std::chrono::seconds every,
              std::function<void(const std::string&)> fail_stop);
  ~store_watch();
  std::uint64_t passes() const { return passes_; }

private:
  void run();
  /// False: it ends.
  bool rest(std::chrono::steady_clock::duration time);

  const storage::environment& store_;
  const std::filesystem::path data_;
  const std::chrono::seconds every_;
  const std::function<void(const std::string&)> fail_stop_;
  std::atomic<std::uint64_t> passes_{0};
  std::mutex mutex_;
  std::condition_variable wake_;
  bool over_ = false;
  std::thread thread_;
};

} // namespace signet
