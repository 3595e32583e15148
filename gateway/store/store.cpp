#include "gateway/store/store.hpp"

#include "gateway/accounts/gateway_home.hpp"
#include "gateway/runtime/monitoring.hpp"
#include "messages/util/hooks.hpp"

#include <cassert>

namespace signet::gateway {
namespace {

/// Stored data: a store of 0.3.0 has format 1. Format 2 has more tables, and reads its rows unchanged.
status check_format(storage::environment& of, const storage::environment_options& options) {
  constexpr std::string_view version_key = "version", version = "2";
  const std::string found{as_text(find_row(of.read(), table::format, as_bytes(version_key)).value_or(as_bytes("1")))};
  if (found != version && found != "1")
    return fail(ec::wrong_format,
                "a newer release has written " + options.directory.string() + "; run the gateway with that release");
  if (found == version || options.read_only)
    return {};
  auto txn = of.write();
  txn.put(table::format, as_bytes(version_key), as_bytes(version));
  txn.commit();
  return {};
}

/// A damaged key says nothing about where the prefix ends.
void scan_with_damaged(const storage::read_txn& txn, storage::table_ref where, bytes_view prefix,
                       const std::function<void(const storage::row&)>& visit) {
  const auto earlier_rows = txn.rows_so_far();
  txn.scan(where, prefix, [&](const storage::row& each) {
    if (!as_text(each.key).starts_with(as_text(prefix)))
      return storage::is_damaged(each.value);
    visit(each);
    txn.forget_rows(earlier_rows);
    return true;
  });
}

} // namespace

result<std::unique_ptr<storage::environment>> open_store_files(const storage::environment_options& options) {
  const auto made = options.read_only ? status{} : make_owner_directory(options.directory);
  auto opened = made.and_then([&] { return storage::environment::open(options, all_tables); });
  if (!opened && opened.error().code == ec::locked)
    return fail(ec::locked,
                "a gateway is already running in " + options.directory.parent_path().string() + "; stop it first");
  if (const auto checked = opened.and_then([&](const auto& each) { return check_format(*each, options); }); !checked)
    return std::unexpected(checked.error());
  return opened;
}

status store::open(const std::filesystem::path& directory, std::uint64_t map_bytes) {
  storage::environment_options options{.directory = directory, .map_bytes = map_bytes};
  if (!SIGNET_BUG("DAMAGED_ROW_STOPS_ALL"))
    options.on_damaged_row = [this](storage::table_ref where, bytes_view key) { note_damage(where, key); };
  return open_store_files(options).transform([&](std::unique_ptr<storage::environment> opened) {
    environment_ = std::move(opened);
    measure_space();
  });
}

void store::note_damage(storage::table_ref where, bytes_view key) {
  constexpr std::size_t remembered_max = 10'000, key_bytes_max = 512;
  const std::lock_guard lock{mutex_};
  if (damaged_.size() < remembered_max &&
      damaged_.emplace(where.name, to_bytes(key.first(std::min(key.size(), key_bytes_max)))).second)
    log_warning("row_damaged", log_field("table", where.name),
                log_field("next", "the row is skipped; check the disk, and run: signet gateway check"));
}

std::size_t store::damaged_rows() const {
  const std::lock_guard lock{mutex_};
  return damaged_.size();
}

void store::commit(std::span<const change> changes) {
  auto txn = environment_->write();
  for (const auto& each : changes)
    each(txn);
  txn.commit();
}

void store::write_and_wait(change what) {
  write(std::move(what));
  flush();
}

void store::destroy_deleted_contents() {
  if (environment_->has_ended_keys(true))
    write([this](storage::write_txn& txn) { environment_->destroy_ended_keys(txn); });
}

void store::measure_space() { free_bytes_ = find_free_bytes(); }

status store::check_space(std::uint64_t more_bytes) const {
  constexpr std::uint64_t reserved_bytes = 32 << 20;
  if (const std::uint64_t free = free_bytes_;
      more_bytes <= free && free - more_bytes >= reserved_bytes + promised_bytes_)
    return {};
  return fail(ec::disk_full, "the gateway's disk has less than 32 MiB to spare; free some space there");
}

result<std::shared_ptr<void>> store::reserve_space(std::uint64_t count) {
  const std::lock_guard lock{mutex_};
  return check_space(count).transform([&] {
    promised_bytes_ += count;
    return std::shared_ptr<void>{nullptr, [this, count](void*) {
                                   measure_space();
                                   promised_bytes_ -= count;
                                 }};
  });
}

bytes row_key(const account_id& account, bytes_view rest) {
  auto out = to_bytes(account.view());
  append(out, rest);
  return out;
}

std::optional<bytes_view> find_row(const storage::read_txn& txn, storage::table_ref where, bytes_view key) {
  const auto found = txn.get(where, key);
  return found && storage::is_damaged(*found) ? std::nullopt : found;
}

void scan_prefix(const storage::read_txn& txn, storage::table_ref where, bytes_view prefix,
                 const std::function<void(const storage::row&)>& visit) {
  scan_with_damaged(txn, where, prefix, [&](const storage::row& each) {
    if (!storage::is_damaged(each.value))
      visit(each);
  });
}

void erase_prefix(storage::write_txn& txn, storage::table_ref where, bytes_view prefix) {
  assert(prefix.size() >= account_id::size);
  std::vector<bytes> keys;
  scan_with_damaged(txn, where, prefix, [&](const storage::row& each) { keys.push_back(to_bytes(each.key)); });
  for (const auto& each : keys)
    txn.erase(where, each);
}

void erase_rows_of_person(storage::write_txn& txn, storage::table_ref where, const account_id& account,
                          const permalink& who) {
  std::vector<bytes> keys;
  scan_prefix(txn, where, account.view(), [&](const storage::row& each) {
    if (as_text(each.value).starts_with(as_text(who.view())))
      keys.push_back(to_bytes(each.key));
  });
  for (const auto& each : keys)
    txn.erase(where, each);
}

void apply_changes(storage::write_txn& txn, std::span<const row_change> changes) {
  for (const auto& each : changes)
    switch (each.what) {
      case row_change::kind::put: txn.put(each.where, each.key, each.value); break;
      case row_change::kind::erase: txn.erase(each.where, each.key); break;
      case row_change::kind::erase_prefix: erase_prefix(txn, each.where, each.key); break;
    }
}

bool has_account(const storage::read_txn& txn, const account_id& account) {
  return std::ranges::any_of(all_tables, [&](const auto& where) {
    return is_account_table(where) && txn.last_with_prefix(where, account.view()).has_value();
  });
}

void erase_account(storage::write_txn& txn, const account_id& account) {
  for (const auto& where : all_tables)
    if (is_account_table(where))
      erase_prefix(txn, where, account.view());
}

bytes_view row_reader::take(std::size_t count) {
  if (count > rest_.size())
    throw storage::storage_failure{ec::corrupt, "a row of the gateway's store is too short"};
  return std::exchange(rest_, rest_.subspan(count)).first(count);
}

void append_sized(bytes& out, bytes_view field) {
  append_u32(out, static_cast<std::uint32_t>(field.size()));
  append(out, field);
}

} // namespace signet::gateway
