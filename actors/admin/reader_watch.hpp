#pragma once
// READER WATCH: who keeps a transaction open for long. The pages that it sees cannot be used again, so the file grows.
#include "messages/admin/node_status.hpp"
#include "messages/seams.hpp"
#include "storage/lmdb/environment.hpp"

#include <map>
#include <mutex>

namespace signet {

/// Thread-safe.
class reader_watch {
public:
  /// Once a second. Readers that were killed lose their slots.
  void poll(const storage::environment& store, steady_ms now);
  std::vector<admin::long_reader> long_readers(steady_ms now) const;

private:
  mutable std::mutex mutex_;
  std::map<storage::store_reader, steady_ms> since_;
};

} // namespace signet
