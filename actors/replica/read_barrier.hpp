#pragma once
// Keeps read-your-writes although the replica acknowledges a message before its effects are visible. A request that
// reads the store notes promised() when it arrives, and is handled once that index is visible. Any thread.

#include "messages/ids.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <mutex>

namespace signet {

class read_barrier {
public:
  /// For the replica, before it answers.
  void promise(log_index index) { promised_ = index; }
  /// For the replica, after a commit. It calls those who wait.
  void publish(log_index applied);

  /// For the replica. `wake` makes it take a turn, in which it asks take_request(). It may be called on any thread.
  void on_request(std::function<void()> wake);
  bool take_request() { return is_requested_.exchange(false); }
  /// Asks the replica to apply what is committed without further delay. Waiting at the barrier does this too.
  void request_apply();

  log_index promised() const { return promised_; }
  bool is_visible(log_index index) const { return index <= visible_.load(); }
  /// `then` runs at once or on the replica's thread, so it must not block.
  void when_visible(log_index index, std::function<void()> then);
  /// Blocks until everything that was acknowledged so far is visible. False: that took longer than `patience`.
  bool wait(std::chrono::milliseconds patience);

private:
  std::atomic<log_index> promised_{}, visible_{};
  std::atomic<bool> is_requested_ = false;
  std::mutex mutex_;
  std::function<void()> wake_;
  std::multimap<log_index, std::function<void()>> waiting_;
};

} // namespace signet
