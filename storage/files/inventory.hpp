#pragma once
// INVENTORY: which files a node must hold, and whether its copy of one is good. Status, scrub, repair, membership
// changes, backup, restore and verify all ask here. The log says which files are stored; a copy counts only when its
// blocks have been read and match their hashes.

#include "storage/files/file_store.hpp"
#include "storage/lmdb/environment.hpp"

#include <functional>

namespace signet::storage {

/// The next rows of table `files` in the order of their ids, including uploads that are not stored yet.
std::vector<file_row> read_files(const read_txn& txn, const std::optional<digest>& after, std::size_t max);
/// No transaction is open during `visit`. Stops when it returns false.
void each_stored_file(const environment& store, const std::function<bool(const file_row&)>& visit);

/// Reads one copy from its start to its end, a piece at a time.
class copy_check {
public:
  copy_check(file_store& files, const file_row& row) : file_{files, row} {}

  struct piece {
    std::uint32_t first = 0;
    bytes blocks;
  };
  /// An error says how the copy is missing or damaged.
  result<piece> read_next();
  bool is_done() const { return checked_ == file_.name().blocks(); }
  std::uint32_t checked_blocks() const { return checked_; }

private:
  stored_file file_;
  std::uint32_t checked_ = 0;
};

/// The whole check at once. `take` gets each good piece.
status check_copy(file_store& files, const file_row& row,
                  const std::function<void(const copy_check::piece&)>& take = {});

} // namespace signet::storage
