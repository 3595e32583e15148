#pragma once
// The gateway's LMDB store. Changes are committed in the order in which they were submitted.
//
// A damaged row is logged and counted when it is read, and is otherwise treated as absent, so it stops no account.

#include "gateway/store/recent_keys.hpp"
#include "storage/lmdb/environment.hpp"

#include <atomic>
#include <set>

namespace signet::gateway {

/// Except in `key_expiry` and `format`, a key starts with the account's id. The tables with contents are perishable.
namespace table {
inline constexpr storage::table_ref lanes{0, "lanes", true};           ///< see stored_lane.hpp
inline constexpr storage::table_ref taken{1, "taken", true};           ///< see stored_lane.hpp
inline constexpr storage::table_ref keys{2, "keys"};                   ///< see deduplication.hpp
inline constexpr storage::table_ref key_expiry{3, "key_expiry"};       ///< see deduplication.hpp
inline constexpr storage::table_ref sessions{4, "sessions", true};     ///< see session_table.hpp
inline constexpr storage::table_ref retained{5, "retained", true};     ///< see retained_messages.hpp
inline constexpr storage::table_ref format{6, "format"};               ///< "version" → "3"
inline constexpr storage::table_ref replies{7, "replies", true};       ///< see deduplication.hpp
inline constexpr storage::table_ref wills{8, "wills", true};           ///< see waiting_wills.hpp
inline constexpr storage::table_ref deliveries{9, "deliveries", true}; ///< see delivery.hpp
inline constexpr storage::table_ref unreleased{10, "unreleased"};      ///< see session_table.hpp
inline constexpr storage::table_ref acknowledged{11, "acknowledged"};  ///< see acknowledgements.hpp
inline constexpr storage::table_ref refused{12, "refused", true};      ///< see refused_publish.hpp
inline constexpr storage::table_ref accounts{13, "accounts"};          ///< see stored_accounts.hpp
inline constexpr storage::table_ref readers{14, "readers", true};      ///< see inbox_readers.hpp
inline constexpr storage::table_ref restores{15, "restores"}; ///< account → the last restore whose losses were resent
inline constexpr storage::table_ref topics{16, "topics", true};   ///< see topic_log.hpp
inline constexpr storage::table_ref devices{17, "devices", true}; ///< see device_record.hpp
} // namespace table

inline constexpr std::array all_tables{
    table::lanes,   table::taken,    table::keys,    table::key_expiry, table::sessions,   table::retained,
    table::format,  table::replies,  table::wills,   table::deliveries, table::unreleased, table::acknowledged,
    table::refused, table::accounts, table::readers, table::restores,   table::topics,     table::devices};
constexpr bool is_account_table(storage::table_ref which) {
  return which.slot != table::key_expiry.slot && which.slot != table::format.slot;
}

struct row_change {
  enum class kind : std::uint8_t { put, erase, erase_prefix, packed }; ///< for the last, see packed_row.hpp
  kind what;
  storage::table_ref where;
  bytes key, value{};
};
void apply_changes(storage::write_txn& txn, std::span<const row_change> changes);

/// Opens or creates the files, and upgrades an older format unless it only reads. locked: a gateway uses them.
result<std::unique_ptr<storage::environment>> open_store_files(const storage::environment_options& options);

/// Makes the changes of a store durable in the cluster. Only the store's thread calls the first two.
class store_replica : public storage::write_observer {
public:
  /// Saves what it has observed since the last call. The callbacks run in order, once all saves so far are durable.
  virtual void save(std::vector<std::function<void()>> on_durable, bool precedes_batch) = 0;
  virtual bool has_unconfirmed() const = 0;
  virtual bool is_cluster_full() const = 0;
  /// False: another process may have taken over, so no client may be served.
  virtual bool is_current() const = 0;
};

/// Thread-safe. A subclass decides when to commit.
class store {
public:
  using change = std::function<void(storage::write_txn&)>;

  virtual ~store() = default;
  status open(const std::filesystem::path& directory, std::uint64_t map_bytes = 0);

  /// Starts with an empty cache, which only this process can decrypt. `load` fills it.
  status open_replicated(const std::filesystem::path& directory, std::shared_ptr<store_replica> replica,
                         const std::function<status(storage::environment&)>& load, std::uint64_t map_bytes = 0);
  bool is_replicated() const { return replica_ != nullptr; }
  bool is_current() const { return !replica_ || replica_->is_current(); }

  /// It sees a change when that is durable, or in a replicated store when its save has begun.
  storage::read_txn read() const { return environment_->read(); }
  /// `on_durable` is called from another thread. Without it, the commit may wait briefly for other changes.
  void write(change what, std::function<void()> on_durable = {}) {
    const bool is_urgent = on_durable != nullptr;
    submit({std::move(what), std::move(on_durable), stage::durable, is_urgent});
  }
  void write_and_wait(change what);
  /// Calls it when all earlier changes are durable, without hurrying them.
  void when_durable(std::function<void()> then) { submit({nullptr, std::move(then), stage::durable, false}); }
  /// Starts the commit that order_before_batches() waits for.
  void announce_batches() { submit({nullptr, nullptr, stage::ordered, true}); }
  /// Waits until all earlier changes are durable.
  void flush() { wait_until(stage::durable); }
  /// Waits until the cluster cannot accept a later batch without the earlier changes being durable.
  void order_before_batches() { wait_until(stage::ordered); }

  recent_keys accepted_keys;

  /// Submits a change that makes deleted contents unreadable in the free pages of the file, if there are any.
  void destroy_deleted_contents();

  /// Measures the disk. New data is refused while it is nearly full, so that the work in progress can still be
  /// recorded.
  void measure_space();
  /// disk_full, unless this many more bytes fit.
  status check_space(std::uint64_t more_bytes = 0) const;
  /// The bytes count as used for as long as the result is kept.
  result<std::shared_ptr<void>> reserve_space(std::uint64_t count);

  /// The number of damaged rows that were read since the store was opened.
  std::size_t damaged_rows() const;

protected:
  enum class stage : std::uint8_t { ordered, durable };
  struct pending_change {
    change what;                ///< it may be null
    std::function<void()> then; ///< it may be null
    stage calls_at;
    bool is_urgent;
  };

  virtual void submit(pending_change what) = 0;
  virtual void wait_until(stage reached) = 0;
  void commit(std::vector<pending_change> changes);
  bool has_unconfirmed() const { return replica_ && replica_->has_unconfirmed(); }
  virtual std::uint64_t find_free_bytes() const { return environment_->measure().disk_free_bytes; }

private:
  void note_damage(storage::table_ref where, bytes_view key);

  std::unique_ptr<storage::environment> environment_;
  std::shared_ptr<store_replica> replica_;
  std::atomic<std::uint64_t> free_bytes_{0}, promised_bytes_{0};
  mutable std::mutex mutex_;
  std::set<std::pair<std::string_view, bytes>> damaged_;
};

/// `on_durable` is called only if they are awaited.
void commit_rows(store& to, std::vector<row_change> changes, bool are_awaited, std::function<void()> on_durable);

bytes row_key(const account_id& account, bytes_view rest = {});
std::optional<bytes_view> find_row(const storage::read_txn& txn, storage::table_ref where, bytes_view key);
/// A row is valid only during its call of `visit`.
void scan_prefix(const storage::read_txn& txn, storage::table_ref where, bytes_view prefix,
                 const std::function<void(const storage::row&)>& visit);
void erase_prefix(storage::write_txn& txn, storage::table_ref where, bytes_view prefix);
/// Erases the account's rows whose value starts with this permalink.
void erase_rows_of_person(storage::write_txn& txn, storage::table_ref where, const account_id& account,
                          const permalink& who);
bool has_account(const storage::read_txn& txn, const account_id& account);
void erase_account(storage::write_txn& txn, const account_id& account);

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
