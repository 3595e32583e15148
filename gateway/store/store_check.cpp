#include "gateway/store/store_check.hpp"

#include "gateway/store/stored_accounts.hpp"

namespace signet::gateway {
namespace {

storage::environment_options tolerant_options(const std::filesystem::path& directory, bool only_reads) {
  return {.directory = directory, .read_only = only_reads, .on_damaged_row = [](storage::table_ref, bytes_view) {}};
}

/// `copy` may be null.
void check_table(const storage::read_txn& txn, storage::table_ref where, store_report& into, storage::write_txn* copy) {
  constexpr std::size_t key_bytes_max = 511;
  txn.scan(where, {}, [&](const storage::row& each) {
    const bool is_damaged = storage::is_damaged(each.value);
    const bool has_account =
        is_account_table(where) && each.key.size() >= account_id::size && each.key.size() <= key_bytes_max;
    const auto account = has_account ? std::optional{row_reader{each.key}.fixed<account_id>()} : std::nullopt;
    ++into.rows;
    if (is_damaged)
      into.damaged.push_back({std::string{where.name}, account});
    else if (account)
      into.accounts[*account];
    // A damaged deduplication key still keeps its message from being sent twice.
    if (copy != nullptr && (!is_damaged || (where.slot == table::keys.slot && account)))
      copy->put(where, each.key, each.value);
    txn.forget_rows();
    return true;
  });
}

result<store_report> check_tables(const storage::environment& files, storage::environment* copy) try {
  store_report out;
  const auto txn = files.read();
  for (const auto& where : all_tables) {
    auto writing = copy != nullptr ? std::optional{copy->write()} : std::nullopt;
    check_table(txn, where, out, writing ? &*writing : nullptr);
    if (writing)
      writing->commit();
  }
  for (const auto& each : read_stored_accounts(txn))
    out.accounts[each->id] = each->name;
  return out;
} catch (const storage::storage_failure& problem) {
  return fail(problem.code(), problem.why().context + "; the store is unchanged. If its pages are damaged, move it "
                                                      "aside, and the gateway starts with an empty one");
}

} // namespace

result<std::unique_ptr<storage::environment>> open_store_to_read(const std::filesystem::path& directory) {
  return open_store_files(tolerant_options(directory, true)).transform_error([&](error problem) {
    if (problem.code == ec::not_found)
      problem.context = "no gateway has run in " + directory.parent_path().string() +
                        " yet, so it has no store; start the gateway first, check --home, or add --data DIR for the "
                        "gateway in the nodes";
    return problem;
  });
}

result<store_report> check_store(const std::filesystem::path& directory) {
  return open_store_to_read(directory).and_then([](const auto& files) { return check_tables(*files, nullptr); });
}

result<store_report> repair_store(const std::filesystem::path& directory) {
  const auto files = open_store_files(tolerant_options(directory, false));
  if (!files)
    return std::unexpected(files.error());
  const auto scratch = directory / "repair";
  std::error_code absent;
  std::filesystem::remove_all(scratch, absent);
  auto copy = open_store_files(tolerant_options(scratch, false));
  auto report = copy.and_then([&](const auto& opened) { return check_tables(**files, opened.get()); });
  if (report && !(*files)->adopt(*copy))
    report = fail(ec::locked, "another command is opening the store; try again");
  std::filesystem::remove_all(scratch, absent);
  return report;
}

} // namespace signet::gateway
