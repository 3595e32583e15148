#pragma once
// What all sessions of a node have under way, and have done; for status. Any thread.

#include <atomic>
#include <cstdint>
#include <memory>

namespace signet {

struct session_counts {
  std::atomic<std::uint64_t> running{0};          ///< sessions, logged in or not
  std::atomic<std::uint64_t> batches_waiting{0};  ///< handed to a sender, not answered yet
  std::atomic<std::uint64_t> delivered{0};        ///< messages that left for a client; again after a reconnect: counted again
  std::atomic<std::uint64_t> unacknowledged{0};   ///< publishes to clients that wait for a PUBACK
  std::atomic<bool> is_stale{false};              ///< the node has been without a majority for a while
};

/// One session's part of it. What it has under way ends with it.
class session_share {
public:
  explicit session_share(std::shared_ptr<session_counts> all) : all_{std::move(all)} { ++all_->running; }
  session_share(const session_share&) = delete;
  ~session_share() {
    now(0, 0, delivered_);
    --all_->running;
  }

  void now(std::uint64_t batches_waiting, std::uint64_t unacknowledged, std::uint64_t delivered) {
    move(all_->batches_waiting, batches_waiting_, batches_waiting);
    move(all_->unacknowledged, unacknowledged_, unacknowledged);
    move(all_->delivered, delivered_, delivered);
  }

private:
  /// Modulo 2^64, so it may fall.
  static void move(std::atomic<std::uint64_t>& all, std::uint64_t& mine, std::uint64_t to) {
    if (to != mine)
      all.fetch_add(to - mine, std::memory_order_relaxed);
    mine = to;
  }
  std::shared_ptr<session_counts> all_;
  std::uint64_t batches_waiting_ = 0, unacknowledged_ = 0, delivered_ = 0;
};

} // namespace signet
