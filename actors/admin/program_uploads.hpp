#pragma once
// Programs that have been uploaded to this node. They stay in memory until they have loaded, because the store would
// keep a program forever if no release ever referred to it.

#include "messages/entries/entries.hpp"
#include "storage/lmdb/environment.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <mutex>

namespace signet {

/// Thread-safe.
class program_uploads {
public:
  /// Repeating a part is harmless. To make space, the uploads that were used longest ago are dropped.
  /// Errors: configuration.
  status add(const program_part& part, steady_ms now);
  /// Errors: not_found (a part is missing), corrupt (the content does not have this hash).
  result<bytes> read(const digest& program);
  /// Proposes the parts that `txn` lacks. Other admin requests wait meanwhile, so it stops after `timeout`.
  /// Errors: behind (not finished; call again), and those of read() and `propose`.
  status store(const storage::read_txn& txn, const digest& program,
               const std::function<status(const program_part&)>& propose, std::chrono::milliseconds timeout);
  /// Keeps the upload from expiring.
  void touch(const digest& program, steady_ms now);
  void forget(const digest& program);
  void expire(steady_ms now);

private:
  struct upload {
    std::uint64_t size_bytes = 0;
    std::map<std::uint32_t, bytes> parts{};
    steady_ms last_used{};
  };

  void make_space(std::uint64_t size_bytes);

  std::mutex mutex_;
  std::map<digest, upload> uploads_;
};

} // namespace signet
