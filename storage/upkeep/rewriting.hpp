#pragma once
// REWRITING: the rows of a stopped node's store in a new file, without free pages: with the same data key, with another one, or with none.
//
// The problem: the free pages of a data file hold what has been erased from it, so encrypting it in place would leave half of it to read.
// The idea: every row is read and put into a new file beside the old one (DATA/rewriting/), which is read again and compared. Then it
// takes the old one's place, in one rename. Broken off before that, the old store stands as it was; after it, the new one does.

#include "storage/lmdb/environment.hpp"

#include <functional>

namespace signet::storage {

struct rewriting_options {
  std::filesystem::path data;
  std::shared_ptr<const data_key> from, to;  ///< null: in the clear
  std::uint64_t map_bytes = 64ULL << 30;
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

} // namespace signet::storage
