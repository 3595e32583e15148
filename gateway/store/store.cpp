#include "gateway/store/store.hpp"

#include "gateway/accounts/gateway_home.hpp"
#include "gateway/runtime/monitoring.hpp"
#include "gateway/store/packed_row.hpp"
#include "messages/util/hooks.hpp"

#include <cassert>

namespace signet::gateway {
namespace {

/// Stored data: a store of 0.3.0 has format 1. Formats 2 and 3 have more tables, and read its rows unchanged.
status check_format(storage::environment& of, const storage::environment_options& options) {
  constexpr std::string_view version_key = "version", version = "3";
  const std::string found{as_text(find_row(of.read(), table::format, as_bytes(version_key)).value_or(as_bytes("1")))};
  if (found != version && found != "1" && found != "2")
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

status store::open_replicated(const std::filesystem::path& directory, std::shared_ptr<store_replica> replica,
                              const std::function<status(storage::environment&)>& load, std::uint64_t map_bytes) {
  std::error_code absent;
  std::filesystem::remove_all(directory, absent);
  const auto key = std::make_shared<const data_key>(data_key::generate(system_random()));
  return open_store_files({.directory = directory, .map_bytes = map_bytes, .encrypted_by = key})
      .and_then([&](std::unique_ptr<storage::environment> opened) {
        environment_ = std::move(opened);
        replica_ = std::move(replica);
        environment_->open_tail(64 << 10); // it is never written, but rows can then stay in memory
        measure_space();
        return load(*environment_);
      });
}

void store::commit(std::vector<pending_change> changes) {
  constexpr std::size_t cached_rows_max = 8'192, cached_bytes_max = 16 << 20;
  const auto backlog = environment_->backlog().value_or(storage::commit_backlog{});
  if (std::ranges::any_of(changes, [](const pending_change& each) { return each.what != nullptr; })) {
    auto txn = environment_->write();
    txn.observe(replica_.get());
    for (const auto& each : changes)
      if (each.what)
        each.what(txn);
    txn.observe(nullptr);
    replica_&& backlog.rows < cached_rows_max&& backlog.size_bytes < cached_bytes_max ? txn.publish() : txn.commit();
  }
  accepted_keys.note_visible();

  std::vector<std::function<void()>> now, when_durable;
  for (auto& each : changes)
    if (each.then)
      (replica_ && each.calls_at == stage::durable ? when_durable : now).push_back(std::move(each.then));
  if (replica_)
    replica_->save(std::move(when_durable), std::ranges::contains(changes, stage::ordered, &pending_change::calls_at));
  for (const auto& each : now)
    each();
}

void store::write_and_wait(change what) {
  write(std::move(what));
  flush();
}

void store::destroy_deleted_contents() {
  if (!replica_ && environment_->has_ended_keys(true))
    write([this](storage::write_txn& txn) { environment_->destroy_ended_keys(txn); });
}

void store::measure_space() { free_bytes_ = find_free_bytes(); }

status store::check_space(std::uint64_t more_bytes) const {
  constexpr std::uint64_t reserved_bytes = 32 << 20;
  if (replica_ && replica_->is_cluster_full())
    return fail(ec::disk_full, "the disks of the cluster are nearly full; its operator must free space there");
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

void commit_rows(store& to, std::vector<row_change> changes, bool are_awaited, std::function<void()> on_durable) {
  store::change apply;
  if (!changes.empty())
    apply = [changes = std::move(changes)](storage::write_txn& txn) { apply_changes(txn, changes); };
  to.write(std::move(apply), are_awaited ? std::move(on_durable) : nullptr);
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
      case row_change::kind::packed: apply_packed(txn, each); break;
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
