#pragma once
// OVERLAY: the rows that were written or erased since the last LMDB commit. For this module only.
//
// Each transaction has a version number, and a reader sees the revisions up to its own number. Keys and values stay in
// place until the overlay is destroyed, so views of them need no lock. One thread writes, and any thread may read.

#include "storage/lmdb/environment.hpp"

#include <atomic>
#include <map>
#include <memory_resource>
#include <vector>

namespace signet::storage::lmdb {

class overlay {
public:
  struct change {
    table_ref where;
    bytes_view key;
    std::optional<bytes_view> value; ///< nothing: the row is erased
  };

  explicit overlay(std::size_t base_commit) : base_commit_{base_commit} {}
  /// The number of the LMDB commit that these changes follow.
  std::size_t base_commit() const { return base_commit_; }

  bool touches(table_ref where) const { return tables_[where.slot] != nullptr; }
  std::optional<change> find(table_ref where, bytes_view key, std::uint64_t version) const;
  /// These three skip the erasure of a row that LMDB does not have. An empty `limit` is the end of the table.
  std::optional<change> first_from(table_ref where, bytes_view key, std::uint64_t version) const;
  std::optional<change> first_after(table_ref where, bytes_view key, std::uint64_t version) const;
  std::optional<change> last_before(table_ref where, bytes_view limit, std::uint64_t version) const;
  /// How many more rows the table has than in LMDB.
  std::int64_t added_rows(table_ref where, std::uint64_t version) const;

  // The rest is for the thread that writes.

  /// `is_stored` says whether LMDB has the row, and is asked once for each key. Returns whether the row existed.
  bool set(const change& what, std::uint64_t version, const std::function<bool()>& is_stored);
  /// Ends the open transaction, with or without its changes.
  void keep();
  void undo();
  /// Speeds up the scans of queues. No reader of an earlier version may exist.
  void drop_transient_rows();
  /// The current state of each row that was changed since the last call.
  std::vector<change> take_unsaved();
  /// What LMDB needs to catch up, in key order.
  void for_each_change(const std::function<void(const change&)>& visit) const;

  std::size_t rows() const { return rows_; }
  std::size_t size_bytes() const { return size_bytes_; }

private:
  struct revision {
    std::uint64_t version;
    const revision* older;
    std::optional<bytes_view> value;
  };
  struct entry {
    table_ref where;
    bytes_view key;
    bool is_stored;
    bool is_unsaved = false;
    const revision* newest = nullptr;

    std::optional<change> at(std::uint64_t version) const;
    bool exists() const { return newest != nullptr ? newest->value.has_value() : is_stored; }
  };
  struct row_count {
    std::uint64_t version;
    std::int64_t added;
  };
  struct table_changes {
    explicit table_changes(std::pmr::memory_resource* memory) : entries{memory}, counts{memory} {}
    mutable std::mutex guard;
    std::pmr::map<std::string_view, entry*> entries;
    std::pmr::vector<row_count> counts;
  };

  template <class Iterator>
  static std::optional<change> first_effective(Iterator from, Iterator end, std::uint64_t version);
  template <class T, class... Arguments>
  T* make(Arguments... arguments) {
    return new (memory_.allocate(sizeof(T), alignof(T))) T{arguments...};
  }
  bytes_view copy(bytes_view what);

  const std::size_t base_commit_;
  std::pmr::monotonic_buffer_resource memory_{64U << 10}; // it owns everything below, so no destructors are needed
  std::array<std::atomic<table_changes*>, 256> tables_{};
  std::vector<entry*> open_, unsaved_, erased_;
  std::size_t rows_ = 0, size_bytes_ = 0;
};

} // namespace signet::storage::lmdb
