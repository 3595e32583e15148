#pragma once
// A log and its views in shared memory, with the node's own apply. Nothing of it outlives the process.

#include "storage/apply/apply.hpp"
#include "storage/log/event_log.hpp"

namespace signet::world {

/// Creates a directory with a unique name in `parent`.
std::filesystem::path make_private_folder(const std::filesystem::path& parent);

class memory_log {
public:
  memory_log();
  memory_log(const memory_log&) = delete;
  ~memory_log();

  /// Call it when no log is left. Closing a store needs static objects, which may be destroyed first at the exit.
  static void close_spare_store();

  entry_result append(bytes entry, wall_ms now);
  /// Sees every entry. It is valid until the next call of committed().
  storage::write_txn& txn();
  /// Other readers see the entries only after this call.
  const storage::environment& committed();

private:
  std::unique_ptr<storage::environment> store_;
  std::optional<storage::write_txn> txn_;
  storage::applier applier_;
  storage::event_log::head head_;
};

} // namespace signet::world
