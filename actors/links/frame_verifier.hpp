#pragma once
// Checks the signatures in the frames of peers on several threads, before the replica gets these frames.
//
// It only fills the cache of proven batches. The replica still checks whatever it does not find there, so it alone
// refuses a forged entry. The credit of the links bounds the queue.

#include "storage/log/entry_proofs.hpp"
#include "storage/peer/frame.hpp"

#include <condition_variable>
#include <deque>
#include <functional>
#include <thread>

namespace signet {

/// The entries of `frame` that are worth checking in advance. They are views of the frame.
std::vector<bytes_view> entries_to_verify(const peer::frame& frame, log_index checked_up_to);

/// For the cores that this process may use. It can be zero.
unsigned verifying_threads();

class frame_verifier {
public:
  /// `proven` outlives it. Without threads, it checks nothing.
  frame_verifier(storage::proven_batches& proven, unsigned threads);

  /// Calls `then` once the batches in `entries` are checked, and after the `then` of every earlier call. It must keep
  /// the entries alive, and must not block. What is still queued at destruction is dropped.
  void submit(const std::vector<bytes_view>& entries, std::function<void()> then);

private:
  struct job {
    std::size_t unchecked = 0;
    std::function<void()> then;
  };
  struct task {
    bytes_view entry;
    job* of = nullptr;
  };
  void work(const std::stop_token& stop);
  void release_finished();

  storage::proven_batches& proven_;
  std::mutex mutex_;
  std::condition_variable_any has_tasks_;
  std::deque<job> jobs_;
  std::deque<task> tasks_;
  std::vector<std::jthread> threads_; // last, because they use the other members
};

} // namespace signet
