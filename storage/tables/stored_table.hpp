#pragma once
// What every table must state about itself. Backup, snapshots, verification and erasure follow from it.

#include "storage/lmdb/environment.hpp"

namespace signet::storage {

enum class table_scope : std::uint8_t {
  /// The rows follow from the log. They are part of the state hash, of snapshots and of backups, and `signet verify`
  /// computes them again.
  replicated,
  /// The rows differ between nodes, and are in none of these.
  local,
};

enum class table_data : std::uint8_t {
  /// Ids, numbers, keys and decisions of operators.
  metadata,
  /// Something that a person or a bot has written. Deleting a row destroys its key, and the values are left out of the
  /// state hash. A replicated table does not compile until storage/snapshot/row_redaction.cpp and
  /// storage/retention/erasure.cpp handle it.
  user_content,
};

struct stored_table : table_ref {
  constexpr stored_table(std::uint8_t number, std::string_view name_on_disk, table_scope scope, table_data data)
      : table_ref{number, name_on_disk, data == table_data::user_content}, replicated{scope ==
                                                                                      table_scope::replicated} {}

  bool replicated;
};

template <class... Tables>
struct table_list {
  static constexpr std::size_t size = sizeof...(Tables);
};

template <class Table, class... Tables>
constexpr bool is_listed(table_list<Tables...>) {
  return ((Table::ref.slot == Tables::ref.slot) || ...);
}

} // namespace signet::storage
