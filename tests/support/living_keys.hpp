#pragma once
// Looks into a data file past the product: a key that lives although its row is gone would open that row in a free
// page.

#include "storage/tables/tables.hpp"

#include <algorithm>
#include <lmdb.h>

namespace signet::testing {

/// Keys that were used and are not zero, less rows that need one, less keys that are listed to be destroyed. Nothing
/// may be written meanwhile.
inline std::int64_t count_stray_keys(const std::filesystem::path& directory) {
  const auto good = [](int rc) { return rc == 0 ? void() : throw std::runtime_error(mdb_strerror(rc)); };
  MDB_env* env = nullptr;
  MDB_txn* txn = nullptr;
  good(mdb_env_create(&env));
  good(mdb_env_set_maxdbs(env, 32));
  good(mdb_env_open(env, directory.c_str(), MDB_RDONLY | MDB_NOLOCK, 0));
  good(mdb_txn_begin(env, nullptr, MDB_RDONLY, &txn));
  const auto each_row = [&](const char* name, const auto& visit) {
    MDB_dbi table = 0;
    MDB_cursor* cursor = nullptr;
    good(mdb_dbi_open(txn, name, 0, &table));
    good(mdb_cursor_open(txn, table, &cursor));
    for (MDB_val key{}, value{}; mdb_cursor_get(cursor, &key, &value, MDB_NEXT) == 0;)
      visit(bytes_view{static_cast<std::uint8_t*>(key.mv_data), key.mv_size},
            bytes_view{static_cast<std::uint8_t*>(value.mv_data), value.mv_size});
    mdb_cursor_close(cursor);
  };
  std::uint64_t used = 0;
  std::int64_t out = 0;
  each_row(nullptr, [&](bytes_view key, bytes_view value) {
    used = as_text(key).starts_with("next row key") ? read_u64(value.data()) : used;
  });
  each_row("row_keys", [&](bytes_view key, bytes_view keys) {
    for (auto slot = read_u64(key.data()) * (keys.size() / 16); slot < used && !keys.empty();
         ++slot, keys = keys.subspan(16))
      out += std::ranges::count(keys.first(16), 0) < 16;
  });
  each_row("ended_keys", [&](bytes_view, bytes_view slots) { out -= (std::ssize(slots) - 8) / 5; });
  each_row("tail", [&](bytes_view, bytes_view) { --out; });
  for (const auto& table : storage::all_tables())
    if (table.perishable)
      each_row(std::string{table.name}.c_str(), [&](bytes_view, bytes_view) { --out; });
  mdb_txn_abort(txn);
  mdb_env_close(env);
  return out;
}

} // namespace signet::testing
