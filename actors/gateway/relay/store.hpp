#pragma once
// The gateway's LMDB store. One thread writes the changes of all accounts in the order in which they were submitted,
// many in each commit. A failed commit ends the process with exit code 71.

#include "actors/gateway/accounts/settings.hpp"
#include "storage/lmdb/environment.hpp"

#include <atomic>
#include <condition_variable>
#include <set>

namespace signet::gateway {

/// Except in `key_expiry` and `format`, a key starts with the account's id. The tables with contents are perishable.
namespace table {
inline constexpr storage::table_ref lanes{0, "lanes", true};       ///< see stored_lane.hpp
inline constexpr storage::table_ref taken{1, "taken", true};       ///< see stored_lane.hpp
inline constexpr storage::table_ref keys{2, "keys"};               ///< see deduplication.hpp
inline constexpr storage::table_ref key_expiry{3, "key_expiry"};   ///< see deduplication.hpp
inline constexpr storage::table_ref sessions{4, "sessions", true}; ///< see session_table.hpp
inline constexpr storage::table_ref retained{5, "retained", true}; ///< see retained_messages.hpp
inline constexpr storage::table_ref format{6, "format"};           ///< "version" → "1"
inline constexpr storage::table_ref replies{7, "replies", true};   ///< see deduplication.hpp
inline constexpr storage::table_ref wills{8, "wills", true};       ///< see waiting_wills.hpp
} // namespace table

/// Thread-safe.
class store {
public:
  using change = std::function<void(storage::write_txn&)>;

  /// locked: another gateway uses it.
  static result<std::unique_ptr<store>> open(const std::filesystem::path& directory);
  /// Commits what has been submitted.
  ~store();

  /// It does not see changes that are not durable yet.
  storage::read_txn read() const { return environment_->read(); }
  /// `on_durable` is called from the store's thread. Without it, the commit may wait briefly for other changes.
  void write(change what, std::function<void()> on_durable = {});
  void write_and_wait(change what);
  /// Waits until all earlier changes are durable.
  void flush();
  /// Submits a change that makes deleted contents unreadable in the free pages of the file, if there are any.
  void destroy_deleted_contents();

  /// Measures the disk. New data is refused while it is nearly full, so that the work in progress can still be
  /// recorded.
  void measure_space();
  /// disk_full, unless this many more bytes fit.
  status check_space(std::uint64_t more_bytes = 0) const;
  /// The bytes count as used for as long as the result is kept.
  result<std::shared_ptr<void>> reserve_space(std::uint64_t count);

private:
  explicit store(std::unique_ptr<storage::environment> environment);
  void commit_changes();

  const std::unique_ptr<storage::environment> environment_;
  std::atomic<std::uint64_t> free_bytes_{0}, promised_bytes_{0};
  std::mutex mutex_;
  std::condition_variable has_changes_;
  std::vector<change> changes_;
  std::vector<std::function<void()>> waiters_;
  bool is_committing_ = false, is_stopping_ = false;
  std::jthread thread_;
};

bytes row_key(const account_id& account, bytes_view rest = {});
/// A row is valid only during its call of `visit`.
void scan_prefix(const storage::read_txn& txn, storage::table_ref where, bytes_view prefix,
                 const std::function<void(const storage::row&)>& visit);
void erase_prefix(storage::write_txn& txn, storage::table_ref where, bytes_view prefix);
bool has_account(const storage::read_txn& txn, const account_id& account);
void erase_account(storage::write_txn& txn, const account_id& account);
/// Erases the rows of all other accounts.
void keep_only_accounts(storage::write_txn& txn, const std::set<account_id>& accounts);

/// Reads the fields of a row. The row has passed its checksum, so one that is too short throws storage_failure.
class row_reader {
public:
  explicit row_reader(bytes_view row) : rest_{row} {}
  bytes_view take(std::size_t count);
  std::uint64_t number() { return read_u64(take(8).data()); }
  /// As append_sized() wrote it.
  bytes_view sized() { return take(read_u32(take(4).data())); }
  template <class Id>
  Id fixed() {
    return Id::from(take(Id::size)).value();
  }
  bytes_view rest() const { return rest_; }

private:
  bytes_view rest_;
};
void append_sized(bytes& out, bytes_view field);

} // namespace signet::gateway
