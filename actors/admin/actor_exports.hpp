#pragma once
// The exports that are in progress on this node. Each reads one transaction, in parts of a bounded size.

#include "messages/admin/actors.hpp"
#include "messages/seams.hpp"
#include "storage/lmdb/environment.hpp"

#include <map>
#include <mutex>

namespace signet {

/// Thread-safe.
class actor_exports {
public:
  /// Errors: not_found (the snapshot has expired), overloaded.
  result<admin::actors::export_part> read(const storage::environment& store, const permalink& bot,
                                          const admin::actors::export_request& asked, steady_ms now);
  /// An open transaction makes the store grow and keeps erased data, so an export has deadlines.
  void expire(steady_ms now);

private:
  class snapshot;
  struct entry {
    permalink bot;
    std::shared_ptr<snapshot> reader; ///< null while a request reads it
    steady_ms began{}, last_used{};
  };

  std::mutex mutex_;
  std::map<std::string, entry> exports_;
};

} // namespace signet
