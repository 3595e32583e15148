#pragma once
// REWRITING: the rows of a store in a new file, without free pages: with the same data key, with another one, or with none.
//
// The problem: a data file never shrinks, and its free pages hold what has been erased from it, so encrypting it in place would leave half of it to read.
// The idea: every row is read and put into a new file beside the old one (DATA/rewriting/), which is read again and compared. Rows that are written
// meanwhile are copied again. Then it takes the old one's place. Broken off before that, the old store stands as it was; after it, the new one does.

#include "storage/lmdb/environment.hpp"

#include <functional>
#include <set>

namespace signet::storage {

/// For the thread that writes to the store, between its transactions. Throws storage_failure; the old store is unharmed unless swap() does.
class rewriter {
public:
  /// `to`: what the new store shall be opened with, in the directory of the old one. disk_full: no room for it.
  rewriter(environment& store, environment_options to);
  rewriter(const rewriter&) = delete;
  ~rewriter();

  /// Copies or compares about so much. True: the new store is what the old one is now.
  bool step(std::size_t size_bytes);
  /// Right after such a step. False: not now.
  bool swap();
  /// Each counts twice.
  std::uint64_t rows_done() const { return done_; }
  std::uint64_t rows() const { return total_; }

private:
  void catch_up(const read_txn& from, write_txn& to);
  void pass_table(const read_txn& from, write_txn& to, std::size_t& left_bytes);

  environment& store_;
  std::filesystem::path data_;
  std::unique_ptr<environment> fresh_;
  std::size_t table_ = 0;  // counts on through the second pass, which compares
  bytes from_;
  std::set<std::pair<std::uint8_t, std::string>> written_;  // since the last step, where it has passed
  std::uint64_t done_ = 0, total_ = 0;
};

struct rewriting_options {
  std::filesystem::path data;
  std::shared_ptr<const data_key> from, to;  ///< null: in the clear
  std::function<void(std::uint64_t rows, std::uint64_t total)> progress = {};
  /// What else belongs to it, done while no node can start: when the new file is whole, and when it has taken the old one's place.
  std::function<status()> before_swap = [] { return status{}; }, after_swap = [] { return status{}; };
  bool adds_row_keys = false;  ///< else the new file has them if the old one has
};

/// locked: a node runs. disk_full: no room for a second store. Else as environment::open. Of the old file nothing is left but what the
/// disk keeps of deleted files.
status rewrite_store(const rewriting_options& options);
/// What one has left that was killed; for whoever has this store open for writing.
void forget_rewriting(const std::filesystem::path& data);
/// Overwrites the data files that were replaced. It waits some seconds for processes that read them; after that the node does it.
void finish_shredding(const std::filesystem::path& data);

} // namespace signet::storage
