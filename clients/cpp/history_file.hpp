#pragma once
// The processed messages of one reader on disk. Saving appends to a journal, so its cost does not depend on the number
// of senders. The journal is merged into the snapshot once it is the larger of the two.
//
//   FILE           snapshot, as JSON: lane key → the fields of processed_lane
//   FILE.journal   check of the snapshot 8 ‖ changes
//   change         kind u8 ‖ lane key 32 ‖ n u64 ‖ time u64 ‖ link 32 ‖ check 8
//
// The journal of another snapshot is ignored. A crash during the merge can leave one.

#include "clients/cpp/home.hpp"
#include "clients/cpp/processed_lane.hpp"

namespace signet::client_core {

class history_file {
public:
  enum class change : std::uint8_t { add = 1, add_and_fill_gap = 2, reopen = 3 };

  explicit history_file(std::filesystem::path snapshot) : snapshot_{std::move(snapshot)} {}
  const std::filesystem::path& path() const { return snapshot_; }

  /// Reads what this or another process has saved since the last call.
  status refresh();
  bool contains(const public_key& lane, const processed_lane::mark& place, const link& message) const;
  void record(change what, const public_key& lane, const processed_lane::mark& place, const link& message);
  /// The recorded changes are durable when it returns.
  status save();
  /// Writes everything as the snapshot of another history.
  status write_snapshot(const std::filesystem::path& to) const {
    return write_file(to, as_bytes(snapshot_text()), true);
  }

private:
  /// Tells whether the snapshot was replaced. All zero: there is none.
  struct file_version {
    std::uint64_t inode = 0, size = 0;
    std::int64_t changed_ns = 0;
    bool operator==(const file_version&) const = default;
  };
  std::string snapshot_text() const;
  result<file_version> find_version() const;
  std::filesystem::path journal() const { return snapshot_.string() + ".journal"; }
  /// Returns whether anything has changed.
  bool apply(change what, const public_key& lane, const processed_lane::mark& place, const link& message);
  /// Returns the size of the valid changes at the start.
  std::size_t replay(bytes_view changes);
  /// The caller of these four holds the lock of the directory.
  status read_changes();
  status read_snapshot();
  status append_to_journal();
  status merge_journal();

  std::filesystem::path snapshot_;
  std::map<public_key, processed_lane> lanes_;
  file_version version_;
  std::uint64_t snapshot_check_ = 0;
  std::uint64_t journal_bytes_ = 0; // that `lanes_` includes
  bytes unsaved_;
};

} // namespace signet::client_core
