#include "actors/gateway/relay/store.hpp"

#include "actors/gateway/accounts/gateway_home.hpp"
#include "actors/gateway/relay/monitoring.hpp"

#include <future>
#include <spdlog/spdlog.h>
#include <unistd.h>

namespace signet::gateway {
namespace {

constexpr std::array all_tables{table::lanes,    table::taken,  table::keys,    table::key_expiry, table::sessions,
                                table::retained, table::format, table::replies, table::wills};
constexpr std::array account_tables{table::lanes,    table::taken,   table::keys, table::sessions,
                                    table::retained, table::replies, table::wills};

status check_format(storage::environment& of, const std::filesystem::path& directory) {
  constexpr std::string_view version_key = "version", version = "1";
  auto txn = of.write();
  if (const auto found = txn.get(table::format, as_bytes(version_key)))
    return as_text(*found) == version ? status{}
                                      : fail(ec::wrong_format, "a newer release has written " + directory.string() +
                                                                   "; run the gateway with that release");
  txn.put(table::format, as_bytes(version_key), as_bytes(version));
  txn.commit();
  return {};
}

} // namespace

result<std::unique_ptr<store>> store::open(const std::filesystem::path& directory) {
  // Each thread that has read keeps a reader slot until it ends.
  constexpr unsigned readers_max = 2'048;
  auto opened = make_owner_directory(directory).and_then(
      [&] { return storage::environment::open({.directory = directory, .readers_max = readers_max}, all_tables); });
  if (!opened && opened.error().code == ec::locked)
    return fail(ec::locked, "a gateway is already running in " + directory.parent_path().string() + "; stop it first");
  if (const auto checked = opened.and_then([&](const auto& each) { return check_format(*each, directory); }); !checked)
    return tl::make_unexpected(checked.error());
  return std::unique_ptr<store>{new store{std::move(*opened)}};
}

store::store(std::unique_ptr<storage::environment> environment) : environment_{std::move(environment)} {
  measure_space();
  thread_ = std::jthread{[this] { commit_changes(); }};
}

store::~store() {
  const std::lock_guard lock{mutex_};
  is_stopping_ = true;
  has_changes_.notify_one();
}

void store::write(change what, std::function<void()> on_durable) {
  {
    const std::lock_guard lock{mutex_};
    changes_.push_back(std::move(what));
    if (on_durable)
      waiters_.push_back(std::move(on_durable));
    else if (changes_.size() > 1)
      return;
  }
  has_changes_.notify_one();
}

void store::write_and_wait(change what) {
  const auto durable = std::make_shared<std::promise<void>>();
  const auto done = durable->get_future();
  write(std::move(what), [durable] { durable->set_value(); });
  done.wait();
}

void store::flush() {
  if (const std::lock_guard lock{mutex_}; changes_.empty() && !is_committing_)
    return;
  write_and_wait([](storage::write_txn&) {});
}

void store::destroy_deleted_contents() {
  if (environment_->has_ended_keys(true))
    write([this](storage::write_txn& txn) { environment_->destroy_ended_keys(txn); });
}

void store::commit_changes() try {
  constexpr std::chrono::milliseconds delay_max{50};
  for (std::unique_lock lock{mutex_};;) {
    has_changes_.wait(lock, [&] { return is_stopping_ || !changes_.empty(); });
    has_changes_.wait_for(lock, delay_max, [&] { return is_stopping_ || !waiters_.empty(); });
    if (changes_.empty())
      return;
    const auto changes = std::exchange(changes_, {});
    const auto waiters = std::exchange(waiters_, {});
    is_committing_ = true;
    lock.unlock();
    auto txn = environment_->write();
    for (const auto& each : changes)
      each(txn);
    txn.commit();
    for (const auto& each : waiters)
      each();
    lock.lock();
    is_committing_ = false;
  }
} catch (const std::exception& problem) {
  spdlog::critical(
      "storage_failed{} exit=71 next=\"check the disk, then start the gateway again; acknowledged messages "
      "are in the cluster\"",
      log_field("reason", problem.what()));
  ::_exit(71);
}

void store::measure_space() { free_bytes_ = environment_->measure().disk_free_bytes; }

status store::check_space(std::uint64_t more_bytes) const {
  constexpr std::uint64_t reserved_bytes = 32 << 20;
  if (const std::uint64_t free = free_bytes_;
      more_bytes <= free && free - more_bytes >= reserved_bytes + promised_bytes_)
    return {};
  return fail(ec::disk_full, "the gateway's disk has less than 32 MiB to spare; free some space there");
}

result<std::shared_ptr<void>> store::reserve_space(std::uint64_t count) {
  const std::lock_guard lock{mutex_};
  return check_space(count).map([&] {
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

void scan_prefix(const storage::read_txn& txn, storage::table_ref where, bytes_view prefix,
                 const std::function<void(const storage::row&)>& visit) {
  const auto earlier_rows = txn.rows_so_far();
  txn.scan(where, prefix, [&](const storage::row& each) {
    if (!as_text(each.key).starts_with(as_text(prefix)))
      return false;
    visit(each);
    txn.forget_rows(earlier_rows);
    return true;
  });
}

void erase_prefix(storage::write_txn& txn, storage::table_ref where, bytes_view prefix) {
  std::vector<bytes> keys;
  scan_prefix(txn, where, prefix, [&](const storage::row& each) { keys.push_back(to_bytes(each.key)); });
  for (const auto& each : keys)
    txn.erase(where, each);
}

bool has_account(const storage::read_txn& txn, const account_id& account) {
  return std::ranges::any_of(
      account_tables, [&](const auto& where) { return txn.last_with_prefix(where, account.view()).has_value(); });
}

void erase_account(storage::write_txn& txn, const account_id& account) {
  for (const auto& where : account_tables)
    erase_prefix(txn, where, account.view());
}

void keep_only_accounts(storage::write_txn& txn, const std::set<account_id>& accounts) {
  for (const auto& where : account_tables)
    for (bytes from{0}; const auto found = txn.at_or_after(where, from);) {
      const auto account = row_reader{found->key}.fixed<account_id>();
      from = to_bytes(txn.last_with_prefix(where, account.view()).value().key);
      from.push_back(0);
      if (!accounts.contains(account))
        erase_prefix(txn, where, account.view());
    }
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
