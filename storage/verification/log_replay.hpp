#pragma once
// LOG REPLAY: an empty store becomes what its log says, entry by entry: for `signet verify`, which compares it, and for restore,
// which keeps it.

#include "storage/snapshot/digest.hpp"
#include "storage/verification/audit.hpp"
#include "storage/log/event_log.hpp"
#include "storage/apply/apply.hpp"

#include <memory>

namespace signet::storage {

/// Commits every few thousand entries: a crash leaves a part, and whoever replays begins again. One thread; no other transaction of
/// this thread may be open. Throws what the disk and apply throw.
class log_replay {
public:
  log_replay(environment& into, redaction_audit::listener on_doubt);

  /// Before any record, if the log has a snapshot: its pieces in order. False: these are no rows.
  bool load(log_index base_snapshot, bytes_view rows, const record_visitor& visit = nullptr);
  /// Behind the last of them. False: they were not those of this snapshot.
  bool begin(const snapshot_mark& mark);
  /// The record behind the one before; the first is that behind the snapshot. Its place in the chain is not looked at.
  void take(log_index index, const log_record& record);
  /// See import_deleted_hashes().
  bool take_deleted_hashes(log_index cut, bytes_view hashes);
  /// Of the views after the record taken last.
  digest state_hash() const { return read_applied(*txn_).state_hash; }
  /// Everything is durable when it returns; nothing may be taken then.
  void finish();

private:
  void written(std::size_t size_bytes);

  environment& into_;
  snapshot_mark loaded_;
  std::unique_ptr<write_txn> txn_;
  applier apply_;
  redaction_audit audit_;
  std::uint64_t entries_ = 0;
  std::size_t bytes_written_ = 0;
};

} // namespace signet::storage
