#pragma once
// LMDB behind three types: an environment, a read transaction, a write transaction. Nothing outside storage/lmdb/
// includes lmdb.h.
//
// Rules (measured; see storage/README.md): default flags only; one environment a process; opened once; never across
// fork; local file system; no DUPSORT. Every row ends with an 8-byte check over table name, key and value, because
// LMDB has no page checksums: a row that does not match is never handed out.
//
// With a data key every value stands encrypted in the file, and its tag takes the place of the check: see storage/README.md,
// "Encryption". What is read is decrypted into memory that belongs to the transaction.
//
// While the tail is open, a write transaction collects its rows in memory (overlay.hpp). It can then end with one flush
// of the tail file, or with none. Transactions of every process see the same rows either way, once those are durable.
//
// Failures: opening returns a result. After that every failure throws storage_failure, and the process must stop:
// after a failed fdatasync LMDB goes on as if nothing had happened, so nobody may commit again.

#include "messages/bytes.hpp"
#include "messages/envelope/data_key.hpp"
#include "messages/errors.hpp"
#include "messages/util/histogram.hpp"

#include <array>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>

namespace signet::storage {

/// The disk failed, or a row is not what was written. Fail-stop: exit 71; a restart recovers from what is durable.
class storage_failure : public std::runtime_error {
public:
  storage_failure(ec code, const std::string& context, error_cause cause = error_cause::unspecified)
    : std::runtime_error(render({code, context})), error_{code, context, cause} {}
  ec code() const { return error_.code; }
  const error& why() const { return error_; }

private:
  error error_;
};

/// A table: its slot among the open tables, and its name on disk. All of them stand in storage/tables/tables.hpp.
struct table_ref {
  std::uint8_t slot;
  std::string_view name;
  bool perishable = false;  ///< it holds what people have said: nothing readable stays of a row that goes (row_keys.hpp)
};

/// A row as it stands in the map, or decrypted beside it: valid until the transaction ends, in a write transaction until its next write.
struct row {
  bytes_view key;
  bytes_view value;  ///< without the check
};

struct environment_options {
  std::filesystem::path directory;
  std::uint64_t map_bytes = 0;            ///< address space, not disk; pre-sized, since growing needs a pause. 0: ample_map_bytes
  unsigned readers_max = 126;
  bool read_only = false;                 ///< for signet log and verify; the file is not created
  std::shared_ptr<const data_key> encrypted_by = nullptr;  ///< null: rows stand in the clear
  /// Stored data: false for the copy of a store of 0.1.0.
  bool with_row_keys = true;              ///< of a file that is created
  /// For a store that has no replica to be rebuilt from. A row that fails its check is then reported here, from any thread, and
  /// its value is handed out as `damaged_value`. Null: such a row throws storage_failure.
  std::function<void(table_ref where, bytes_view key)> on_damaged_row = nullptr;
  bool ignores_tail = false;              ///< with read_only: only what LMDB holds is read
};

/// It is recognised by its address, so no stored value can be taken for it.
inline constexpr std::array<std::uint8_t, 1> damaged_value{};
inline bool is_damaged(bytes_view value) { return value.data() == damaged_value.data(); }

/// How full the map and the disk are: for the disk guard, metrics and status.
struct space {
  std::uint64_t map_bytes = 0, map_used_bytes = 0;
  std::uint64_t disk_bytes = 0, disk_free_bytes = 0;
};

/// A read transaction that is open now, in any process.
struct store_reader {
  int process = 0;
  std::size_t sees = 0;  ///< number of the commit
  auto operator<=>(const store_reader&) const = default;
};

/// Names the state that a read transaction sees.
struct store_version {
  std::uint64_t opening = 0;  ///< see read_txn::opening
  std::uint64_t commit = 0;   ///< counts the write transactions since then
};

/// What the next LMDB commit has to write besides its own changes.
struct commit_backlog {
  std::size_t rows = 0, size_bytes = 0;
};

class environment;
class read_txn;
class write_txn;

/// Told of every change inside a write transaction; folds the state hash.
class write_observer {
public:
  virtual ~write_observer() = default;
  /// Before it happens; it may read. Nothing: the row is to go, if there is one.
  virtual void changes(const read_txn& /*txn*/, table_ref /*where*/, bytes_view /*key*/, std::optional<bytes_view> /*to*/) {}
  virtual void put(table_ref where, bytes_view key, bytes_view value) = 0;
  virtual void erased(table_ref where, bytes_view key) = 0;
};

/// One consistent view. Keep it short (one handler): a long reader makes the file grow. Not shared between threads;
/// a thread holds one transaction at a time.
class read_txn {
public:
  read_txn(read_txn&&) noexcept;
  read_txn& operator=(read_txn&&) = delete;
  ~read_txn();

  std::optional<bytes_view> get(table_ref where, bytes_view key) const;
  /// First row with key >= `from`.
  std::optional<row> at_or_after(table_ref where, bytes_view from) const;
  /// Last row whose key starts with `prefix`.
  std::optional<row> last_with_prefix(table_ref where, bytes_view prefix) const;
  std::uint64_t count(table_ref where) const;
  /// Of the pages that hold rows of these tables, and of their keys. The rest of the file is used again before it grows.
  std::uint64_t live_bytes(std::span<const table_ref> tables) const;
  /// Tells this store, as long as it is open, from every other one of this process: for who remembers what he has read.
  std::uint64_t opening() const;
  store_version version() const;
  /// No row that was read so far is looked at again. For who walks over whole tables in one transaction: its
  /// memory would hold all that it has decrypted. With what rows_so_far() said, rows from before that stay.
  void forget_rows(std::size_t since = 0) const;
  std::size_t rows_so_far() const;
  bool has_row_keys() const;

  /// Rows in key order from `from` on, until `visit` returns false. `visit` must not write.
  template <class Visit>
  void scan(table_ref where, bytes_view from, Visit&& visit) const;

protected:
  friend class environment;
  friend class row_cursor;
  struct state;
  explicit read_txn(std::unique_ptr<state> s);
  std::unique_ptr<state> state_;
};

/// A cursor for scans: see read_txn::scan. Ends before its transaction.
class row_cursor {
public:
  row_cursor(const read_txn& txn, table_ref where);
  ~row_cursor();
  row_cursor(const row_cursor&) = delete;
  std::optional<row> seek(bytes_view from);
  std::optional<row> next();

private:
  struct state;
  std::unique_ptr<state> state_;
};

template <class Visit>
void read_txn::scan(table_ref where, bytes_view from, Visit&& visit) const {
  row_cursor cursor(*this, where);
  for (auto found = cursor.seek(from); found; found = cursor.next())
    if (!visit(*found))
      return;
}

/// The only one at a time. The destructor undoes everything, unless one of the three methods below has ended it.
class write_txn : public read_txn {
public:
  write_txn(write_txn&&) noexcept;
  ~write_txn();
  void put(table_ref where, bytes_view key, bytes_view value);
  /// Whether there was such a row.
  bool erase(table_ref where, bytes_view key);
  /// From now on rows go directly to LMDB, and replace only rows of their own size. LMDB trusts the stored length of a
  /// row that it removes, so a damaged one would corrupt the page and the memory behind it.
  void repair_in_place();
  /// Stores this and all earlier transactions in LMDB, with two flushes. Like the next two, it throws storage_failure.
  void commit();
  /// Makes this and all earlier transactions durable with one flush. Commits if they do not fit into an open tail.
  void sync();
  /// Makes the changes visible in this process. They become durable with the next sync() or commit(), and a crash
  /// before that loses them as a whole. Commits if the tail is closed or the transaction is large.
  void publish();
  /// From now on every change is told to `observer` (null: nobody).
  void observe(write_observer* observer);

private:
  friend class environment;
  explicit write_txn(std::unique_ptr<state> s);
};

/// One LMDB environment. Thread-safe: any thread may begin a read transaction; one thread writes.
class environment {
public:
  /// Opens, or creates when not read_only, with exactly these tables; a table that an older file lacks is added, or empty
  /// when read_only. Nothing is walked. Errors: io, locked (another process has it open for writing), not_found (read_only and absent),
  /// wrong_format, corrupt, configuration (network file system; another key than the rows were written with, none, or one for rows in
  /// the clear: nothing was written). A crash while it creates leaves nothing behind.
  /// Readers (read_only) in other processes are allowed beside the writer. Outlives all its transactions.
  static result<std::unique_ptr<environment>> open(const environment_options& options, std::span<const table_ref> tables);
  /// Moves the data file of an environment that nobody has open into DIRECTORY/`name`, which must not exist yet. Nothing
  /// is deleted, and the file is not even read: it may be damaged. A crash leaves it in one place or the other. Errors:
  /// locked, not_found (no data file), already_exists, io.
  static status set_aside(const std::filesystem::path& directory, const std::string& name);
  /// For a process that has begun anew in place (damage.hpp): LMDB knows readers by process id, and while another process reads beside
  /// us it would keep those of the life before for ever. Nobody in this process has it open, and no threads run.
  static void forget_own_readers(const std::filesystem::path& directory);
  /// Whether its rows are encrypted. Errors as open().
  static result<bool> encrypted(const std::filesystem::path& directory);
  ~environment();

  read_txn read() const;
  write_txn write();
  /// True: a new read transaction would find in this table what the one of `version` found. It may be false although
  /// nothing has changed, and always is in a process that only reads. Begins no transaction.
  bool is_unchanged(table_ref where, store_version version) const;
  space measure() const;

  /// The tail, for the thread that writes, between its transactions. It stays open across a crash, and open() replays it.
  bool has_tail() const;
  /// False: the disk has no space for it.
  bool open_tail(std::uint64_t size_bytes);
  /// Commits, and removes the file. The data file is then complete by itself.
  void close_tail();
  /// Nothing: LMDB has everything, and the tail holds nothing readable.
  std::optional<commit_backlog> backlog() const;

  /// How long syncs and commits took since it was opened: written and synced. For metrics; the writing thread alone.
  const latency_histogram& commit_times() const;
  /// Drops reader slots of killed processes, as open() and commit() do. Returns how many.
  int clear_stale_readers() const;
  std::vector<store_reader> readers() const;
  /// Whether rows that are gone could still be read from free pages. `unread`: only those that no open transaction sees.
  bool has_ended_keys(bool unread = false) const;
  /// Puts an end to that for a bounded number of the unread ones; durable with `txn`.
  void destroy_ended_keys(write_txn& txn);
  /// Told of the key of every row that is written or erased from now on; empty: nobody. For the thread that writes.
  void on_write(std::function<void(table_ref, bytes_view)> tell);
  /// The files of `other` take the place of these, between two write transactions. Open transactions and other processes read the old file to their end.
  /// The tail is closed afterwards.
  /// Durable when it returns; a crash leaves one or the other. False: a process is just opening the store; try again. Throws storage_failure.
  bool adopt(std::unique_ptr<environment>& other);

  /// A reader in another process asks, as long as it has the store open, that the beginning of the log stay where it is.
  void hold_snapshot() const;
  bool is_snapshot_held() const;

private:
  friend class read_txn;
  struct state;
  explicit environment(std::unique_ptr<state> s);
  std::shared_ptr<state> current() const;
  static read_txn read_committed(const std::shared_ptr<state>& of);
  /// Reads the frames that are new to this process. Damage is reported only when `is_opening`.
  static void replay_tail(const std::shared_ptr<state>& of, bool is_opening);
  mutable std::mutex adopting_;
  std::shared_ptr<state> state_;  // other threads than the writing one take current()
  std::jthread closing_;          // the last close of a large deleted file takes seconds
};

#ifdef SIGNET_TEST_HOOKS
/// For the simulator: called before and after a write transaction of this thread becomes durable. What it
/// throws leaves commit() or sync(): thrown before, nothing of the transaction is stored; thrown after, all of it is. Null: nobody.
enum class commit_moment : std::uint8_t { before, after };
using commit_hook = void (*)(commit_moment when, const std::filesystem::path& directory);
void set_commit_hook(commit_hook hook);
#endif

} // namespace signet::storage
