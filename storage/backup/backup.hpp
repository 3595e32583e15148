#pragma once
// BACKUP: a copy of the event log at one index, also of a running node; and a store made from it again.
//
// The problem: a node writes all the time, and its file cannot be copied while it does; a copy that nobody has checked is worth
// nothing on the day it is needed; and a store that is put back has forgotten what its node has promised to others.
// The idea: records that are applied only lose contents. They are read in short transactions up to an index that was applied when the
// backup began; of a stopped node to the end of its log, because what lies behind may have been acknowledged. Restoring replays
// them into a new store, as `signet verify` does: chain, signatures and state hash are checked before the store gets its name.
//
// What a restored store is. It takes part under the server number of a member, with a name of its own (store id), like the store
// that was lost. All members restored from one backup begin alike, as founders do: the same log, the same term, no vote given. But
// if a member lives that has seen the lost store, it remembers more than the restored one holds, says so, and the restored one
// fences itself (storage/peer/member_memory): a member of a living cluster is recovered, not restored.
//
// These functions are for processes of their own, not for a node.

#include "messages/entries/deletions.hpp"
#include "storage/tables/file_tables.hpp"
#include "storage/backup/backup_archive.hpp"
#include "storage/verification/verify.hpp"

namespace signet::storage {

/// Log records so far, and of all.
using backup_progress = std::function<void(std::uint64_t done, std::uint64_t total)>;

struct backup_options {
  std::filesystem::path data;     ///< of a node, running or not
  std::filesystem::path file;     ///< must not exist
  const operator_key* locked_with = nullptr;  ///< null: whoever has the file reads all of it
  const secret_bytes* keys = nullptr;         ///< part `keys`, for a locked backup alone; null: none
  backup_progress progress = {};
  std::shared_ptr<const data_key> encrypted_by = nullptr;  ///< of the store
  bool with_files = true;
  /// After each round over the files, with those that could not be read. Returns whether the node may be able to fetch them.
  std::function<bool(std::span<const file_row> missing, const std::optional<error>& bucket_problem)> on_missing_files = {};
  /// Replaces `file`. It is called again if the backup has to start again.
  std::function<std::unique_ptr<backup_sink>()> open_sink = {};
  /// Returns the commit index of the cluster's leader. Beside a running node of a cluster, the backup must reach that index.
  std::function<result<log_index>()> ask_commit_index = {};
  std::optional<wall_ms> time = {};  ///< by which the backup expires; nothing: that of the system clock
  bool has_cluster_secret = false;   ///< among `keys`
  bool has_node_keys = true;         ///< likewise
  bool ignores_tail = false;         ///< for a stopped store whose tail file is lost

  backup_scope scope() const { return {with_files, keys != nullptr && has_node_keys, has_cluster_secret}; }
};
/// That of the options, or their file.
result<std::unique_ptr<backup_sink>> open_sink(const backup_options& options);
/// Errors: not_found (no store, or one that has never run), corrupt (names the record; signet verify says more), and of backup_writer.
/// Beside a running node it rests as long as it works, and the beginning of the log waits for it.
result<backup_manifest> take_backup(const backup_options& options);

/// Of the store as it is now, without parts. not_found, wrong_format.
result<backup_manifest> begin_manifest(const read_txn& txn, const backup_options& options);

class log_continuation;
struct erasure_list;

struct restore_options {
  std::filesystem::path data;   ///< exists; holds nothing but folders `keys` and `files`, or what a restore has left that broke off
  std::string node;             ///< whose store it shall be; empty: that of the only member
  std::vector<known_head> heads;  ///< that must stand in the log
  std::uint64_t map_bytes = 0;  ///< beside what the backup needs; 0: ample
  random_source* random = &system_random();
  backup_progress progress;
  bool with_files = true;
  const backup_reader* more_files = nullptr;  ///< an earlier backup, for the files that this one lacks
  const log_continuation* later = nullptr;    ///< what is applied after the backup
  std::optional<wall_ms> until{};             ///< the restore fails if its log has a later entry
};

/// begin() refuses what cannot be right, rebuild() makes the store under DATA/restoring and checks it, publish() gives it its name. A
/// crash before that leaves no store: restore again. Holds a lock on the directory.
class restoration {
public:
  /// `from` outlives it. already_exists: the directory is not empty. configuration: no such member; or which one, of several, and what
  /// to do instead. locked, disk_full, io.
  static result<restoration> begin(const backup_reader& from, restore_options options);
  restoration(restoration&& other) noexcept;
  restoration& operator=(restoration&&) = delete;
  ~restoration();  ///< what was not published is deleted

  /// Who this store belongs to.
  const std::string& node() const { return options_.node; }
  /// The number of signatures that hold. corrupt: a part, the chain, a signature, a head or the state is not what it must be.
  /// wrong_format, disk_full, io. `encrypted_by`: the store that is made; null: in the clear.
  result<std::uint64_t> rebuild(std::shared_ptr<const data_key> encrypted_by = nullptr);
  /// After rebuild(). configuration: the backup's log knows `node_key` as the key of another node.
  status check_node_key(const public_key& node_key, const std::shared_ptr<const data_key>& encrypted_by) const;
  struct loose_ends {
    std::vector<file_row> missing_files;
    std::size_t erasures = 0;  ///< that the node will apply before it serves
    std::size_t revocations = 0;  ///< likewise
  };
  /// After rebuild(), once the keys are in place: writes and checks the files, and leaves the restore note (restore_note.hpp).
  result<loose_ends> complete(const std::shared_ptr<const data_key>& encrypted_by, erasure_list erased, wall_ms now);
  /// Durable when it returns.
  status publish();

private:
  restoration(const backup_reader& from, restore_options options) : from_{&from}, options_{std::move(options)} {}
  result<std::uint64_t> replay(environment& into);
  const backup_manifest& end() const;

  const backup_reader* from_;
  restore_options options_;
  descriptor lock_;
};

} // namespace signet::storage
