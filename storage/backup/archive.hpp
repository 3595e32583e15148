#pragma once
// ARCHIVE: records for who must keep them longer than the cluster does. A file holds all that is sealed and not in the
// file before, and can be checked alone and for ever: it has every leaf of a signed tree head, as a record or within
// the root of a subtree.
//
// It has the frame of a backup (backup_archive.hpp), with parts of the kind `tree`:
//   subtree   0 ‖ level u8 ‖ root 32                                  of earlier files, or pruned before it was
//                                                                     archived
//   record    1 ‖ size u32 ‖ value of table log ‖ size u16 ‖ leaves that were accepted, if it has a batch
//   head      2 ‖ size u16 ‖ row of table tree_heads                  last. `index` and `head` of the manifest are its
//                                                                     size and root

#include "storage/backup/backup.hpp"

namespace signet::storage {

struct archive_summary {
  log_index first{}; ///< record; 0: none
  std::uint64_t records = 0, signatures = 0;
  tree_head head;
};

/// Records behind `after`. Without `contents` they are fully redacted. If nothing new is sealed, no file is
/// made. version_conflict: the log does not go on from `root`, that of the first `after` records. Else as take_backup.
result<archive_summary> write_archive(const backup_options& options, log_index after, const digest& root,
                                      bool contents);

struct archive_reading {
  std::vector<known_head> heads{};                           ///< those that a file has confirmed are taken out
  std::vector<tree_head> checkpoints{};                      ///< likewise
  std::function<bool(log_index, const log_record&)> visit{}; ///< false: enough, and nothing is checked
};
/// corrupt: what does not hold. Else what `part` says.
result<archive_summary> read_archive(const cluster_id& cluster, std::size_t parts,
                                     const std::function<result<bytes>(std::size_t)>& part, archive_reading& how);

} // namespace signet::storage
