#pragma once
// One question to the store of a running or stopped node.

#include "storage/lmdb/data_file.hpp"
#include "storage/tables/tables.hpp"

namespace signet::storage {

/// Returns what `ask` makes of a read transaction. The process must not have the store open.
template <class Ask>
auto ask_store(const std::filesystem::path& data, const std::shared_ptr<const data_key>& encrypted_by, Ask ask)
    -> result<std::invoke_result_t<Ask, const read_txn&>> try {
  return check_length_at_rest(data)
      .and_then([&] {
        return environment::open({.directory = data, .read_only = true, .encrypted_by = encrypted_by}, all_tables());
      })
      .transform([&](const auto& store) { return ask(store->read()); });
} catch (const storage_failure& failure) {
  return std::unexpected(failure.why());
}

} // namespace signet::storage
