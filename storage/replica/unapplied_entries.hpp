#pragma once
// The newest entries of the log that are not applied yet. They are sent and applied from memory, and the newest of
// them are only here until the turn writes them.

#include "storage/raft/types.hpp"

#include <deque>

namespace signet::storage {

class unapplied_entries {
public:
  struct item {
    raft::entry entry;
    digest previous; ///< hash of the record before it
  };

  /// `index` follows the newest entry, if there is one.
  void append(log_index index, item added);
  void truncate(log_index from);
  /// Drops what is applied, and then the oldest entries before `written_end` until at most `bytes_max` remain.
  void trim(log_index applied, log_index written_end, std::size_t bytes_max);

  /// Null: the entry is only in the log.
  const item* find(log_index index) const;
  /// Whether it holds every entry from `first` on, and all are messages, cursors or tree heads. Only clients wait for
  /// the effects of those.
  bool is_plain_from(log_index first) const { return !items_.empty() && first >= first_ && first > newest_other_; }
  /// The same for the entries after `index`, also if they have been applied since.
  bool was_plain_after(log_index index) const { return value(first_) != 0 && index >= newest_other_; }

private:
  log_index end() const { return log_index{value(first_) + items_.size()}; }

  log_index first_{};
  log_index newest_other_{}; ///< after a truncation it may be too high, which is safe
  std::deque<item> items_;
  std::size_t size_bytes_ = 0;
};

} // namespace signet::storage
