#pragma once
// The newest entries of the log that are not applied yet. They stay in memory, so that the replica need not read and
// decrypt them again.

#include "storage/raft/types.hpp"

#include <deque>
#include <optional>

namespace signet::storage {

class log_tail {
public:
  struct item {
    raft::entry entry;
    /// Of a batch, once somebody has needed them.
    std::optional<std::vector<permalink>> recipients{};
  };

  /// `index` follows the newest entry, if there is one.
  void append(log_index index, raft::entry entry);
  void truncate(log_index from);
  /// Drops what is applied, and then the oldest entries until at most `bytes_max` remain.
  void trim(log_index applied, std::size_t bytes_max);

  /// Null: the entry is only in the log.
  item* find(log_index index);
  /// Whether it holds every entry from `first` on, and all are messages, cursors or tree heads. Applying those changes
  /// only rows. It revokes nothing, deletes no contents, and changes nothing that a leader decides on.
  bool is_plain_from(log_index first) const { return !items_.empty() && first >= first_ && first > newest_other_; }

private:
  log_index end() const { return log_index{value(first_) + items_.size()}; }

  log_index first_{};
  log_index newest_other_{}; ///< after a truncation it may be too high, which is safe
  std::deque<item> items_;
  std::size_t size_bytes_ = 0;
};

} // namespace signet::storage
