// One file, because it is the only door to LMDB, whose handles no header may show.

#include "storage/lmdb/environment.hpp"

#include "messages/util/descriptor.hpp"
#include "messages/util/hooks.hpp"
#include "storage/lmdb/calls.hpp"
#include "storage/lmdb/data_file.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "storage/lmdb/packing.hpp"
#include "storage/lmdb/row_keys.hpp"
#include "storage/lmdb/store_files.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <lmdb.h>
#include <map>
#include <mutex>
#include <set>
#include <sodium.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#define XXH_INLINE_ALL  // the header alone; nothing is linked
#include <xxhash.h>

namespace signet::storage {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t check_bytes = sizeof(XXH64_canonical_t);
constexpr std::size_t key_bytes_max = 511;  // LMDB's own limit, compiled into it
static_assert(check_bytes == 8);

using row_check = std::array<std::uint8_t, check_bytes>;

row_check hash_of(const void* data, std::size_t size) {
  XXH64_canonical_t big_endian;
  XXH64_canonicalFromHash(&big_endian, XXH3_64bits(data, size));
  row_check out;
  std::memcpy(out.data(), big_endian.digest, out.size());
  return out;
}

/// table ‖ 0x00 ‖ key, and what is added. Table names hold no zero byte, so the parts cannot shift.
class row_name {
public:
  row_name(std::string_view table, bytes_view key) {
    add(table.data(), table.size());
    add("", 1);
    add(key.data(), key.size());
  }
  void add(const void* from, std::size_t size) {
    if (size > 0)
      std::memcpy(text_.data() + size_, from, size);
    size_ += size;
  }
  bytes_view view() const { return {text_.data(), size_}; }

private:
  std::array<std::uint8_t, 64 + 1 + key_bytes_max + check_bytes> text_;
  std::size_t size_ = 0;
};

/// XXH3(table ‖ 0x00 ‖ key ‖ XXH3(value)). It finds accidents, not forgers: against those stand the chain and the seals.
/// Hashing the value on its own spares a copy of a large one.
row_check check_of(std::string_view table, bytes_view key, bytes_view value) {
  row_name text{table, key};
  const auto inner = hash_of(value.data(), value.size());
  text.add(inner.data(), inner.size());
  return hash_of(text.view().data(), text.view().size());
}

std::string about(table_ref where, bytes_view key) {
  return std::string{"table "} + std::string{where.name} + ", key " + to_hex(key);
}

[[noreturn]] void refuse_row(table_ref where, bytes_view key) {
  throw storage_failure(ec::corrupt, about(where, key) +
                                       ". Next: stop the node and run: signet verify DATA; a cluster member is then "
                                       "rebuilt from its peers");
}

/// The value without its check, or storage_failure.
bytes_view checked(table_ref where, bytes_view key, bytes_view stored) {
  if (stored.size() >= check_bytes && key.size() <= key_bytes_max) {
    auto value = stored.first(stored.size() - check_bytes);
    auto expected = check_of(where.name, key, value);
    if (std::memcmp(expected.data(), stored.data() + value.size(), check_bytes) == 0)
      return value;
  }
  refuse_row(where, key);
}

/// What a transaction has decrypted. Nothing moves before clear().
class decrypted_rows {
public:
  std::uint8_t* room_for(std::size_t size) {
    if (size >= left_) {
      left_ = std::max(size + 1, block_bytes_);
      blocks_.push_back(std::make_unique_for_overwrite<std::uint8_t[]>(left_));
      next_ = blocks_.back().get();
      block_bytes_ = std::min(2 * block_bytes_, std::size_t{1} << 20);
    }
    left_ -= size;
    return std::exchange(next_, next_ + size);
  }
  std::size_t size() const { return blocks_.size(); }
  void clear(std::size_t kept) {
    if (kept >= blocks_.size())
      return;
    blocks_.resize(kept);
    left_ = 0;
    block_bytes_ = 1024;
  }

private:
  std::vector<std::unique_ptr<std::uint8_t[]>> blocks_;
  std::uint8_t* next_ = nullptr;
  std::size_t left_ = 0, block_bytes_ = 1024;  // most transactions read little
};

/// Of the rows that one transaction writes: 16 random bytes for all of them, and a number for each. So none comes again, also after
/// a crash, in a copied directory or in a restored one.
class row_nonces {
public:
  const data_key::nonce& next() {
    if (rows_ == 0)
      system_random().fill(std::span{now_}.first(16));
    ++rows_;
    for (std::size_t i = 0; i < 8; ++i)
      now_[16 + i] = static_cast<std::uint8_t>(rows_ >> (8 * i));
    return now_;
  }

private:
  data_key::nonce now_{};
  std::uint64_t rows_ = 0;
};

bool starts_with(bytes_view text, bytes_view prefix) {
  return text.size() >= prefix.size() &&
         (prefix.empty() || std::memcmp(text.data(), prefix.data(), prefix.size()) == 0);
}

std::string system_error(const char* doing, const fs::path& path, int number = errno) {
  return std::string{doing} + " " + path.string() + ": " + std::generic_category().message(number);
}

status sync_path(const fs::path& path) {
  descriptor fd{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!fd)
    return fail(ec::io, system_error("open", path));
  if (::fsync(fd.get()) != 0)
    return fail(ec::io, system_error("sync", path));
  return {};
}

/// Creates what is missing of `directory`, and makes each new name durable.
status make_durable_directories(const fs::path& directory) {
  std::error_code failed;
  if (fs::is_directory(directory, failed))
    return {};
  auto parent = directory.parent_path();
  if (!parent.empty() && parent != directory)
    if (auto done = make_durable_directories(parent); !done)
      return done;
  if (::mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST)
    return fail(ec::io, system_error("create", directory));
  return sync_path(parent.empty() ? fs::path{"."} : parent);
}

/// What this process has open. LMDB's locks are POSIX record locks: to close a second descriptor of the same file would
/// drop those of the first, so a second open in one process is refused.
class opened_here {
public:
  opened_here() = default;
  opened_here(opened_here&& other) noexcept : path_{std::exchange(other.path_, {})} {}
  opened_here& operator=(opened_here&& other) noexcept {
    std::swap(path_, other.path_);
    return *this;
  }
  ~opened_here() {
    if (path_.empty())
      return;
    std::scoped_lock hold{guard()};
    paths().erase(path_);
  }
  /// Nothing when it is open already.
  static std::optional<opened_here> claim(const fs::path& directory) {
    std::error_code ignored;
    auto path = fs::canonical(directory, ignored);
    std::scoped_lock hold{guard()};
    if (path.empty() || !paths().insert(path).second)
      return std::nullopt;
    opened_here out;
    out.path_ = std::move(path);
    return out;
  }

private:
  static std::mutex& guard() {
    static std::mutex one;
    return one;
  }
  static std::set<fs::path>& paths() {
    static std::set<fs::path> all;
    return all;
  }
  fs::path path_;
};

/// The kernel drops this lock with the process, however it ends. It is not inherited across exec.
result<descriptor> lock_for_writing(const fs::path& directory) {
  auto path = directory / "writer.lock";
  descriptor lock{::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)};
  if (!lock)
    return fail(ec::io, system_error("open", path));
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno == EWOULDBLOCK)
      return fail(ec::locked, directory.string() + " is the data directory of a running node");
    return fail(ec::io, system_error("lock", path));
  }
  return lock;
}

constexpr unsigned open_flags = MDB_NOTLS;  // says who owns a reader slot (the transaction); nothing about durability

struct env_closer {
  void operator()(MDB_env* env) const { mdb_env_close(env); }
};
using env_ptr = std::unique_ptr<MDB_env, env_closer>;

result<env_ptr> open_env(const environment_options& options, const fs::path& path, unsigned flags, std::size_t tables) {
  MDB_env* raw = nullptr;
  if (int rc = mdb_env_create(&raw); rc != 0)
    return fail(ec::io, sentence(rc, "create an environment"));
  env_ptr env{raw};
  const reading_map here;
  mdb_env_set_assert(raw, [](MDB_env*, const char* what) { on_map_contradiction(what); });
  int rc = mdb_env_set_mapsize(raw, options.map_bytes != 0 ? options.map_bytes : ample_map_bytes(options.directory));
  if (rc == 0)
    rc = mdb_env_set_maxreaders(raw, options.readers_max);
  if (rc == 0)
    rc = mdb_env_set_maxdbs(raw, static_cast<MDB_dbi>(tables + row_keys::tables + 1));  // and the mark
  if (rc == 0)
    rc = mdb_env_open(raw, path.c_str(), flags, 0600);
  if (rc != 0)
    return fail(rc == ENOENT ? ec::not_found : code_of(rc), sentence(rc, "open " + path.string()));
  (void)mdb_reader_check(raw, nullptr);  // killed readers may hold all slots
  return env;
}

using handles = std::array<MDB_dbi, 256>;
/// In place of a handle: a file that is older than this table, and only read. It is empty.
constexpr MDB_dbi absent = UINT_MAX;

/// Opens every table in one transaction; creates those that are missing when `create`.
status open_tables(MDB_env* env, std::span<const table_ref> tables, bool create, handles& out) {
  const reading_map here;
  MDB_txn* txn = nullptr;
  if (int rc = mdb_txn_begin(env, nullptr, create ? 0 : MDB_RDONLY, &txn); rc != 0)
    return fail(code_of(rc), sentence(rc, "begin"));
  for (auto table : tables)
    if (int rc = mdb_dbi_open(txn, std::string{table.name}.c_str(), create ? MDB_CREATE : 0, &out[table.slot]); rc == MDB_NOTFOUND) {
      out[table.slot] = absent;
    } else if (rc != 0) {
      mdb_txn_abort(txn);
      return fail(code_of(rc), sentence(rc, "open table " + std::string{table.name}));
    }
  if (int rc = mdb_txn_commit(txn); rc != 0)
    return fail(code_of(rc), sentence(rc, "create the tables"));
  return {};
}

// An encrypted data file has one more table, with an encrypted row of nothing: so it says what it is, and a wrong key is known
// before anything is read or written.
constexpr const char* mark_table = "encryption";
constexpr std::string_view mark_key = "mark";

status mark_as_encrypted(MDB_env* env, const data_key& key) {
  const auto mark = key.encrypt(row_name{mark_table, as_bytes(mark_key)}.view(), {}, system_random());
  auto name = to_val(as_bytes(mark_key)), value = to_val(mark);
  MDB_txn* txn = nullptr;
  MDB_dbi table = 0;
  int rc = mdb_txn_begin(env, nullptr, 0, &txn);
  if (rc == 0)
    rc = mdb_dbi_open(txn, mark_table, MDB_CREATE, &table);
  if (rc == 0)
    rc = mdb_put(txn, table, &name, &value, 0);
  if (rc == 0)
    rc = mdb_txn_commit(std::exchange(txn, nullptr));
  if (txn != nullptr)
    mdb_txn_abort(txn);
  return rc == 0 ? status{} : fail(code_of(rc), sentence(rc, "mark the data file as encrypted"));
}

/// Nothing: its rows stand in the clear.
result<std::optional<bytes>> find_mark(MDB_env* env) {
  const reading_map here;
  MDB_txn* txn = nullptr;
  if (int rc = mdb_txn_begin(env, nullptr, MDB_RDONLY, &txn); rc != 0)
    return fail(code_of(rc), sentence(rc, "begin to read"));
  MDB_dbi table = 0;
  auto name = to_val(as_bytes(mark_key));
  MDB_val value{};
  int rc = mdb_dbi_open(txn, mark_table, 0, &table);
  const bool marked = rc != MDB_NOTFOUND;
  if (rc == 0)
    rc = mdb_get(txn, table, &name, &value);
  std::optional<bytes> out;
  if (rc == 0)
    out = to_bytes(to_view(value));
  mdb_txn_abort(txn);
  if (marked && rc != 0)
    return fail(ec::corrupt, sentence(rc, "read whether the data file is encrypted"));
  return out;
}

status check_key(MDB_env* env, const environment_options& options) {
  const auto mark = find_mark(env);
  if (!mark)
    return tl::make_unexpected(mark.error());
  const auto data = options.directory.string();
  const auto* key = options.encrypted_by.get();
  if (!*mark && key == nullptr)
    return {};
  if (!*mark)
    return fail(ec::configuration, "the store in " + data + " is not encrypted, but " + data + "/keys/data.key stands: encrypting or "
                                     "decrypting it has broken off. Next: signet encryption on, or off, --data " + data);
  if (key == nullptr)
    return fail(ec::configuration, "the store in " + data + " is encrypted, and " + data + "/keys/data.key, which opens it, is not there; "
                                     "put it back from your copy of the keys");
  if (!key->decrypt(row_name{mark_table, as_bytes(mark_key)}.view(), **mark))
    return fail(ec::configuration, "the store in " + data + " was encrypted with another data.key than the one in " + data + "/keys; put "
                                     "back the one that belongs to it");
  return {};
}

/// Makes a complete, empty data file under another name, and then gives it its own. A crash before the rename leaves
/// nothing that looks like a store; hence a data file that is there but too short is damage, never a fresh store.
status create_data_file(const environment_options& options, std::span<const table_ref> tables, const fs::path& data) {
  const bool is_linked = data != options.directory / "data.mdb";
  const auto fresh = is_linked ? fs::path{data.string() + ".creating"} : options.directory / "creating.mdb";
  const fs::path fresh_lock = fresh.string() + "-lock";
  std::error_code ignored;
  fs::remove(fresh, ignored);
  fs::remove(fresh_lock, ignored);
  {
    auto env = open_env(options, fresh, open_flags | MDB_NOSUBDIR, tables.size());
    if (!env)
      return tl::make_unexpected(env.error());
    handles unused{};
    if (auto made = open_tables(env->get(), tables, true, unused); !made)
      return made;
    if (options.with_row_keys)
      row_keys::create(env->get());
    if (options.encrypted_by)
      if (auto marked = mark_as_encrypted(env->get(), *options.encrypted_by); !marked)
        return marked;
  }
  if (auto synced = sync_path(fresh); !synced)
    return synced;
  fs::remove(fresh_lock, ignored);
  if (::rename(fresh.c_str(), data.c_str()) != 0)
    return fail(ec::io, system_error("rename", fresh));
  return sync_path(data.parent_path());
}

/// With SIGNET_ENCRYPTED_STORES in the environment a test runs on encrypted rows, whatever it asks for.
void use_test_key([[maybe_unused]] environment_options& options) {
#ifdef SIGNET_TEST_HOOKS
  static const bool wanted = std::getenv("SIGNET_ENCRYPTED_STORES") != nullptr;
  if (wanted && !options.encrypted_by)
    options.encrypted_by = std::make_shared<const data_key>(data_key::from_bytes(std::array<std::uint8_t, data_key::size>{'t', 'e', 's', 't'}));
#endif
}

status check_tables(std::span<const table_ref> tables) {
  std::array<bool, 256> taken{};
  for (auto table : tables) {
    if (table.name.empty() || table.name.size() > 64 || table.name.find('\0') != std::string_view::npos)
      return fail(ec::internal, "a table needs a name of 1 to 64 bytes without a zero byte");
    if (std::exchange(taken[table.slot], true))
      return fail(ec::internal, "two tables share slot " + std::to_string(table.slot));
  }
  return {};
}

} // namespace

struct environment::state {
  static inline std::atomic<std::uint64_t> openings{0};
  const std::uint64_t opening = ++openings;
  environment_options options;
  opened_here claim;
  env_ptr env;
  descriptor writer_lock;
  handles tables{};
  row_keys keys;
  bool has_row_keys = false;
  std::function<void(table_ref, bytes_view)> on_write;
  latency_histogram commits{latency_bounds};
  std::atomic<bool> failed = false;  // a write or commit went wrong: nobody may write again

  // Reset read transactions that keep their reader slot: to renew one costs a tenth of beginning one.
  std::mutex idle_guard;
  std::vector<MDB_txn*> idle;

  ~state() {
    for (auto* txn : idle)
      mdb_txn_abort(txn);
  }

  MDB_txn* take_idle() {
    std::scoped_lock hold{idle_guard};
    if (idle.empty())
      return nullptr;
    auto* txn = idle.back();
    idle.pop_back();
    return txn;
  }
  void give_back(MDB_txn* txn) {
    mdb_txn_reset(txn);
    std::scoped_lock hold{idle_guard};
    idle.push_back(txn);
  }
};

#ifdef SIGNET_TEST_HOOKS
/// Known bugs APPLIED_SPLIT and FANOUT_HALF: some rows of a transaction are committed by a second one behind it.
struct split_commit {
  std::map<std::pair<std::uint8_t, bytes>, std::optional<bytes>> before;  ///< stored bytes of those rows, or none

  static bool concerns(table_ref where, bytes_view key) {
    return (SIGNET_BUG("APPLIED_SPLIT") && where.name == "state" && as_text(key) == "applied") ||
           (SIGNET_BUG("FANOUT_HALF") && where.name == "inbox");
  }
  static std::optional<bytes> stored(MDB_txn* txn, MDB_dbi table, bytes_view key) {
    auto name = to_val(key);
    MDB_val value{};
    return mdb_get(txn, table, &name, &value) == 0 ? std::optional{to_bytes(to_view(value))} : std::nullopt;
  }
  static void store(MDB_txn* txn, MDB_dbi table, bytes_view key, const std::optional<bytes>& what) {
    auto name = to_val(key);
    auto value = what ? to_val(*what) : MDB_val{};
    must(what ? mdb_put(txn, table, &name, &value, 0) : mdb_del(txn, table, &name, nullptr), "split a commit");
  }
  void note(MDB_txn* txn, MDB_dbi table, table_ref where, bytes_view key) {
    if (concerns(where, key))
      before.try_emplace({where.slot, to_bytes(key)}, stored(txn, table, key));
  }
  /// Commits everything else; the transaction that holds the rest remains open.
  void commit_first(MDB_env* env, const handles& tables, MDB_txn*& txn) {
    auto after = before;
    for (auto& [where, old] : before) {
      after[where] = stored(txn, tables[where.first], where.second);
      store(txn, tables[where.first], where.second, old);
    }
    if (before.empty())
      return;
    must(mdb_txn_commit(txn), "commit");
    must(mdb_txn_begin(env, nullptr, 0, &txn), "begin to write");
    for (auto& [where, now] : after)
      store(txn, tables[where.first], where.second, now);
  }
};
#endif

#ifdef SIGNET_TEST_HOOKS
namespace {
thread_local commit_hook hook_of_commits = nullptr;
void tell_commit(commit_moment when, const environment_options& about) {
  if (hook_of_commits != nullptr)
    hook_of_commits(when, about.directory);
}
} // namespace
void set_commit_hook(commit_hook hook) { hook_of_commits = hook; }
#endif

struct read_txn::state {
  std::shared_ptr<environment::state> owner;
  MDB_txn* txn;
  bool writes;
  write_observer* observer = nullptr;
#ifdef SIGNET_TEST_HOOKS
  split_commit split;
#endif
  bytes scratch;  // the key and value of a put, out of the way of the pages that the put moves
  decrypted_rows decrypted;
  row_nonces nonces;

  state(std::shared_ptr<environment::state> owner_, MDB_txn* txn_, bool writes_) : owner{std::move(owner_)}, txn{txn_}, writes{writes_} {}
  state(const state&) = delete;
  ~state() {
    if (txn == nullptr)
      return;
    if (writes)
      mdb_txn_abort(txn);
    else
      owner->give_back(txn);
  }

  MDB_txn* live() const {
    if (txn == nullptr)
      throw storage_failure(ec::internal, "a transaction was used after its commit");
    return txn;
  }
  MDB_dbi handle(table_ref where) const {
    auto dbi = owner->tables[where.slot];
    if (dbi == 0)
      throw storage_failure(ec::internal, "table " + std::string{where.name} + " was not opened");
    return dbi;
  }
  const data_key* key() const { return owner->options.encrypted_by.get(); }

  bool is_wrapped(table_ref where) const { return where.perishable && owner->has_row_keys; }
  void announce(const read_txn& in, table_ref where, bytes_view key_, std::optional<bytes_view> to) const {
    if (observer != nullptr)
      observer->changes(in, where, key_, to);
    if (owner->on_write)
      owner->on_write(where, key_);
  }

  /// Before a row is replaced or erased. The slot of a damaged one may be another row's, so its key stays.
  void end_key_of(table_ref where, bytes_view key_) {
    auto name = to_val(key_);
    MDB_val stored{};
    if (!is_wrapped(where) || mdb_get(live(), handle(where), &name, &stored) != 0)
      return;
    const auto before = decrypted.size();
    try {
      (void)value_of(where, key_, to_view(stored));
      owner->keys.end_key_of(to_view(stored));
    } catch (const storage_failure&) {
      // It is being repaired.
    }
    decrypted.clear(before);
  }
  /// What was put there, or storage_failure.
  bytes_view value_of(table_ref where, bytes_view key_, bytes_view stored) {
    if (!is_wrapped(where))
      return plain_of(where, key_, stored);
    constexpr std::size_t row_bytes_max = 64U << 20;  // a damaged length may say anything
    const auto size = stored.size() - row_keys::slot_bytes;
    auto* room = size <= row_bytes_max ? decrypted.room_for(size) : nullptr;
    if (room != nullptr && owner->keys.unwrap(live(), stored, room))
      if (const auto value = unpack(plain_of(where, key_, {room, size}), [this](std::size_t wanted) { return decrypted.room_for(wanted); }))
        return *value;
    refuse_row(where, key_);
  }
  bytes_view plain_of(table_ref where, bytes_view key_, bytes_view stored) {
    if (key() == nullptr)
      return checked(where, key_, stored);
    if (stored.size() >= data_key::box_overhead && key_.size() <= key_bytes_max) {
      const auto size = stored.size() - data_key::box_overhead;
      auto* room = decrypted.room_for(size);
      if (key()->decrypt(row_name{where.name, key_}.view(), stored, room))
        return {room, size};
    }
    refuse_row(where, key_);
  }

  struct gap {
    std::optional<row> before, at_or_behind;
  };
  /// LMDB finds a key by the order of its pages, which carry no checks: one flipped bit could hide a row, and what is missing would be
  /// taken for new. So the rows on both sides of the gap are looked at: they must be what was written, and the key belong between them.
  /// An empty key stands for the end of the table.
  gap around(table_ref where, bytes_view wanted) {
    struct cursor_closer {
      void operator()(MDB_cursor* cursor) const { mdb_cursor_close(cursor); }
    };
    const reading_map here;
    MDB_cursor* raw = nullptr;
    must(mdb_cursor_open(live(), handle(where), &raw), "open a cursor");
    const std::unique_ptr<MDB_cursor, cursor_closer> cursor{raw};
    auto key = to_val(wanted);
    MDB_val value{};
    const auto look = [&](MDB_cursor_op how) -> std::optional<row> {
      const int rc = mdb_cursor_get(raw, &key, &value, how);
      if (rc == MDB_NOTFOUND)
        return std::nullopt;
      if (rc != MDB_SUCCESS)
        give_up(rc, "read table " + std::string{where.name});
      const auto name = to_view(key);
      if (!wanted.empty() && (as_text(name) < as_text(wanted)) == (how == MDB_SET_RANGE))
        refuse_row(where, wanted);
      return row{name, value_of(where, name, to_view(value))};
    };
    gap out;
    if (!wanted.empty())
      out.at_or_behind = look(MDB_SET_RANGE);
    out.before = look(out.at_or_behind ? MDB_PREV : MDB_LAST);
    if (MDB_stat about{}; !out.at_or_behind && !out.before && mdb_stat(live(), handle(where), &about) == 0 && about.ms_entries != 0)
      refuse_row(where, wanted);
    return out;
  }
  void must_be_absent(table_ref where, bytes_view wanted) {
    if (const auto found = around(where, wanted).at_or_behind; found && as_text(found->key) == as_text(wanted))
      refuse_row(where, wanted);
  }
};

// ---- reading

struct row_cursor::state {
  read_txn::state& txn;
  table_ref where;
  MDB_cursor* cursor = nullptr;

  std::optional<row> move(MDB_val key, MDB_cursor_op how) {
    if (cursor == nullptr)
      return std::nullopt;
    const reading_map here;
    MDB_val value{};
    int rc = mdb_cursor_get(cursor, &key, &value, how);
    if (rc == MDB_NOTFOUND)
      return std::nullopt;
    if (rc != MDB_SUCCESS)
      give_up(rc, "read table " + std::string{where.name});
    auto name = to_view(key);
    return row{name, txn.value_of(where, name, to_view(value))};
  }
};

row_cursor::row_cursor(const read_txn& txn, table_ref where) : state_{new state{*txn.state_, where}} {
  if (const auto table = txn.state_->handle(where); table != absent)
    must(mdb_cursor_open(txn.state_->live(), table, &state_->cursor), "open a cursor");
}
row_cursor::~row_cursor() {
  if (state_->cursor != nullptr)
    mdb_cursor_close(state_->cursor);
}
std::optional<row> row_cursor::seek(bytes_view from) {
  if (from.empty())
    return state_->move({}, MDB_FIRST);
  const auto found = state_->move(to_val(from), MDB_SET_RANGE);
  if (state_->cursor != nullptr && (!found || as_text(found->key) != as_text(from)))
    state_->txn.must_be_absent(state_->where, from);
  return found;
}
std::optional<row> row_cursor::next() { return state_->move({}, MDB_NEXT); }
std::optional<row> row_cursor::previous() { return state_->move({}, MDB_PREV); }

read_txn::read_txn(std::unique_ptr<state> s) : state_{std::move(s)} {}
read_txn::read_txn(read_txn&&) noexcept = default;
read_txn::~read_txn() = default;

std::uint64_t read_txn::opening() const { return state_->owner->opening; }

std::optional<bytes_view> read_txn::get(table_ref where, bytes_view key) const {
  const auto table = state_->handle(where);
  if (table == absent)
    return std::nullopt;
  const reading_map here;
  auto name = to_val(key);
  MDB_val value{};
  int rc = mdb_get(state_->live(), table, &name, &value);
  if (rc == MDB_NOTFOUND) {
    state_->must_be_absent(where, key);
    return std::nullopt;
  }
  if (rc != MDB_SUCCESS)
    give_up(rc, "read " + about(where, key));
  return state_->value_of(where, key, to_view(value));
}

std::optional<row> read_txn::at_or_after(table_ref where, bytes_view from) const {
  return row_cursor{*this, where}.seek(from);
}

std::optional<row> read_txn::last_with_prefix(table_ref where, bytes_view prefix) const {
  const auto table = state_->handle(where);
  if (table == absent)
    return std::nullopt;
  // The first key behind all that start with `prefix`: the prefix, cut behind its last byte below 0xff, plus one there.
  auto behind = to_bytes(prefix);
  while (!behind.empty() && behind.back() == 0xff)
    behind.pop_back();
  if (!behind.empty())
    ++behind.back();
  const auto last = state_->around(where, behind).before;
  return last && starts_with(last->key, prefix) ? last : std::nullopt;
}

std::size_t read_txn::rows_so_far() const { return state_->decrypted.size(); }

void read_txn::forget_rows(std::size_t since) const { state_->decrypted.clear(since); }

bool read_txn::has_row_keys() const { return state_->owner->has_row_keys; }

std::uint64_t read_txn::count(table_ref where) const {
  const auto table = state_->handle(where);
  if (table == absent)
    return 0;
  MDB_stat about{};
  must(mdb_stat(state_->live(), table, &about), "count table " + std::string{where.name});
  return about.ms_entries;
}

std::uint64_t read_txn::live_bytes(std::span<const table_ref> tables) const {
  std::uint64_t out = 0;
  for (const auto where : tables) {
    MDB_stat about{};
    if (state_->handle(where) != absent)
      must(mdb_stat(state_->live(), state_->handle(where), &about), "measure table " + std::string{where.name});
    out += (about.ms_branch_pages + about.ms_leaf_pages + about.ms_overflow_pages) * about.ms_psize;
    out += state_->is_wrapped(where) ? about.ms_entries * row_keys::key_bytes : 0;
  }
  return out;
}

// ---- writing

write_txn::write_txn(std::unique_ptr<state> s) : read_txn{std::move(s)} {}
write_txn::write_txn(write_txn&&) noexcept = default;
write_txn::~write_txn() = default;

void write_txn::put(table_ref where, bytes_view key, bytes_view value) {
  auto& s = *state_;
  if (key.empty() || key.size() > key_bytes_max)
    throw storage_failure(ec::too_large, "a key of " + std::to_string(key.size()) + " bytes, " + about(where, key));
  s.announce(*this, where, key, value);
  // Key and value, and behind them the check, or the encrypted value.
  s.scratch.clear();
  append(s.scratch, key);
  s.is_wrapped(where) ? append_packed(s.scratch, value) : append(s.scratch, value);
  const auto value_end = s.scratch.size(), size = value_end - key.size();
  if (s.key()) {
    const auto name = row_name{where.name, key};
    s.scratch.resize(value_end + size + data_key::box_overhead);
    s.key()->encrypt(s.nonces.next(), name.view(), bytes_view{s.scratch}.subspan(key.size(), size), s.scratch.data() + value_end);
  } else {
    append(s.scratch, check_of(where.name, key, bytes_view{s.scratch}.last(size)));
  }
  auto safe_key = bytes_view{s.scratch}.first(key.size());
  auto stored = bytes_view{s.scratch}.subspan(s.key() ? value_end : key.size());
#ifdef SIGNET_TEST_HOOKS
  s.split.note(s.live(), s.handle(where), where, safe_key);
  if (SIGNET_BUG("VOTE_LOST") && as_text(safe_key) == "hard-state" && get(where, safe_key))
    return;
#endif
  if (s.observer != nullptr)  // first: `value` may lie in a page that is about to change
    s.observer->put(where, safe_key, value);
  const reading_map here;
  auto name = to_val(safe_key);
  s.end_key_of(where, safe_key);
  auto data = to_val(s.is_wrapped(where) ? s.owner->keys.wrap(s.live(), stored) : stored);
  // Told that a row is the last one, LMDB leaves the page before it full. Log and events grow so.
  int rc = where.perishable ? mdb_put(s.live(), s.handle(where), &name, &data, MDB_APPEND) : MDB_KEYEXIST;
  if (rc == MDB_KEYEXIST)
    rc = mdb_put(s.live(), s.handle(where), &name, &data, 0);
  if (rc != 0) {
    s.owner->failed = true;
    give_up(rc, "write " + about(where, safe_key));
  }
}

bool write_txn::erase(table_ref where, bytes_view key) {
  auto& s = *state_;
  const reading_map here;
  s.announce(*this, where, key, std::nullopt);
  s.scratch.assign(key.begin(), key.end());
  s.end_key_of(where, s.scratch);
  auto name = to_val(s.scratch);
  int rc = mdb_del(s.live(), s.handle(where), &name, nullptr);
  if (rc == MDB_NOTFOUND) {
    s.must_be_absent(where, s.scratch);
    return false;
  }
  if (rc != 0) {
    s.owner->failed = true;
    give_up(rc, "erase " + about(where, s.scratch));
  }
  if (s.observer != nullptr)
    s.observer->erased(where, s.scratch);
  return true;
}

void write_txn::commit() {
  auto& s = *state_;
  auto* txn = s.live();
  const reading_map here;
  s.owner->keys.before_commit(txn);
#ifdef SIGNET_TEST_HOOKS
  tell_commit(commit_moment::before, s.owner->options);
  s.split.commit_first(s.owner->env.get(), s.owner->tables, txn);
#endif
  s.txn = nullptr;  // freed by mdb_txn_commit, whatever it returns
  const auto begun = std::chrono::steady_clock::now();
  if (int rc = mdb_txn_commit(txn); rc != 0 && !SIGNET_BUG("COMMIT_BLIND")) {
    s.owner->failed = true;
    give_up(rc, "commit");
  }
  s.owner->keys.committed();
  s.owner->commits.observe(std::chrono::steady_clock::now() - begun);
#ifdef SIGNET_TEST_HOOKS
  tell_commit(commit_moment::after, s.owner->options);
#endif
}

void write_txn::observe(write_observer* observer) { state_->observer = observer; }

// ---- the environment

environment::environment(std::unique_ptr<state> s) : state_{std::move(s)} {}
environment::~environment() = default;

result<std::unique_ptr<environment>> environment::open(const environment_options& options,
                                                       std::span<const table_ref> tables) try {
  if (sodium_init() < 0)
    return fail(ec::internal, "libsodium does not start");
  if (auto sound = check_tables(tables); !sound)
    return tl::make_unexpected(sound.error());
  auto s = std::make_unique<state>();
  s->options = options;
  use_test_key(s->options);
  auto data = options.directory / "data.mdb";
  std::error_code failed;
  if (options.read_only) {
    if (!fs::exists(data, failed))
      return fail(ec::not_found, data.string());
  } else if (auto made = make_durable_directories(options.directory); !made) {
    return tl::make_unexpected(made.error());
  }
  if (auto local = check_local_disk(options.directory); !local)
    return tl::make_unexpected(local.error());
  auto claim = opened_here::claim(options.directory);
  if (!claim)
    return fail(ec::locked, options.directory.string() + " is open in this process already");
  s->claim = std::move(*claim);
  if (!options.read_only) {
    auto lock = lock_for_writing(options.directory);
    if (!lock)
      return tl::make_unexpected(lock.error());
    s->writer_lock = std::move(*lock);
    if (!fs::exists(data, failed))
      if (auto made = create_data_file(s->options, tables, data_file_of(options.directory)); !made)
        return tl::make_unexpected(made.error());
  }
  auto size = fs::file_size(data, failed);
  if (failed || size < 2 * 512)
    return fail(ec::corrupt, data.string() + " is too short to be a data file");
  if (!options.read_only)  // beside a writer nobody could say
    if (auto whole = check_length(data); !whole)
      return tl::make_unexpected(whole.error());
  auto flags = open_flags | (options.read_only ? MDB_RDONLY : 0U) | (SIGNET_BUG("NOSYNC") ? MDB_NOSYNC : 0U);
  const auto unswapped = keep_files(options.directory);
  auto env = open_env(options, options.directory, flags, tables.size());
  if (!env)
    return tl::make_unexpected(env.error());
  s->env = std::move(*env);
  if (int file = -1; mdb_env_get_fd(s->env.get(), &file) == 0)
    hold_data_file(file);
  if (auto fits = check_key(s->env.get(), s->options); !fits)
    return tl::make_unexpected(fits.error());
  auto opened = open_tables(s->env.get(), tables, false, s->tables);
  if (opened && !options.read_only && std::find(s->tables.begin(), s->tables.end(), absent) != s->tables.end())
    opened = open_tables(s->env.get(), tables, true, s->tables);  // a newer program brings a new table
  if (!opened)
    return tl::make_unexpected(opened.error());
  s->has_row_keys = s->keys.open(s->env.get());
  return std::unique_ptr<environment>(new environment(std::move(s)));
} catch (const storage_failure& failure) {
  return tl::make_unexpected(failure.why());
}

status environment::set_aside(const fs::path& directory, const std::string& name) {
  std::error_code failed;
  if (!fs::exists(directory / "data.mdb", failed))
    return fail(ec::not_found, directory.string() + " holds no data file");
  auto claim = opened_here::claim(directory);
  if (!claim)
    return fail(ec::locked, directory.string() + " is open in this process already");
  auto lock = lock_for_writing(directory);
  if (!lock)
    return tl::make_unexpected(lock.error());
  const auto aside = directory / name;
  if (fs::exists(aside, failed))
    return fail(ec::already_exists, aside.string());
  if (auto made = make_store_directory(aside, directory); !made)
    return made;
  if (::rename(data_file_of(directory).c_str(), data_file_of(aside).c_str()) != 0)
    return fail(ec::io, system_error("rename", directory / "data.mdb"));
  fs::remove(directory / "lock.mdb", failed);  // reader slots of processes that are gone
  if (auto synced = sync_path(data_file_of(aside).parent_path()); !synced)
    return synced;
  return sync_path(directory);
}

void environment::forget_own_readers(const fs::path& directory) {
  const auto child = ::fork();  // for another process ours is one that holds no lock
  if (child == 0) {
    (void)open_env({.directory = directory}, directory, open_flags | MDB_RDONLY, 1);
    ::_exit(0);
  }
  if (child > 0)
    ::waitpid(child, nullptr, 0);
}

result<bool> environment::encrypted(const fs::path& directory) {
  auto claim = opened_here::claim(directory);
  if (!claim)
    return fail(ec::locked, directory.string() + " is open in this process already");
  const auto unswapped = keep_files(directory);
  auto env = open_env({.directory = directory}, directory, open_flags | MDB_RDONLY, 1);
  if (!env)
    return tl::make_unexpected(env.error());
  const auto mark = find_mark(env->get());
  return mark ? result<bool>{mark->has_value()} : tl::make_unexpected(mark.error());
}

std::shared_ptr<environment::state> environment::current() const {
  const std::scoped_lock hold{adopting_};
  return state_;
}

read_txn environment::read() const {
  auto now = current();
  auto* txn = now->take_idle();
  const auto begin = [&] { return txn != nullptr ? mdb_txn_renew(txn) : mdb_txn_begin(now->env.get(), nullptr, MDB_RDONLY, &txn); };
  int rc = begin();
  // The node was given a larger map meanwhile. Ours can move only while no transaction holds it.
  if (rc == MDB_MAP_RESIZED && now.use_count() == 2 && mdb_env_set_mapsize(now->env.get(), ample_map_bytes(now->options.directory)) == 0)
    rc = begin();
  if (rc != 0) {
    mdb_txn_abort(txn);
    give_up(rc, "begin to read");
  }
  return read_txn{std::make_unique<read_txn::state>(std::move(now), txn, false)};
}

write_txn environment::write() {
  if (state_->options.read_only)
    throw storage_failure(ec::internal, "opened read-only");
  if (state_->failed)
    throw storage_failure(ec::io, "an earlier write failed; this process may not write again");
  clear_stale_readers();  // what a killed one has seen could not be used again
  MDB_txn* txn = nullptr;
  if (int rc = mdb_txn_begin(state_->env.get(), nullptr, 0, &txn); rc != 0) {
    state_->failed = true;
    give_up(rc, "begin to write");
  }
  state_->keys.begin();
  return write_txn{std::make_unique<read_txn::state>(state_, txn, true)};
}

const latency_histogram& environment::commit_times() const { return state_->commits; }

space environment::measure() const {
  const auto now = current();
  MDB_envinfo about{};
  MDB_stat pages{};
  must(mdb_env_info(now->env.get(), &about), "measure the map");
  must(mdb_env_stat(now->env.get(), &pages), "measure the map");
  struct statvfs disk {};
  if (int file = -1; mdb_env_get_fd(now->env.get(), &file) != 0 || ::fstatvfs(file, &disk) != 0)
    throw storage_failure(ec::io, system_error("measure", now->options.directory));
  space out;
  out.map_bytes = about.me_mapsize;
  out.map_used_bytes = (about.me_last_pgno + 1) * pages.ms_psize;
  out.disk_bytes = disk.f_blocks * disk.f_frsize;
  out.disk_free_bytes = disk.f_bavail * disk.f_frsize;
  return out;
}

std::vector<store_reader> environment::readers() const {
  std::vector<store_reader> out;
  (void)mdb_reader_list(current()->env.get(), [](const char* line, void* all) {
    store_reader one;
    if (std::sscanf(line, "%d %*s %zu", &one.process, &one.sees) == 2)
      static_cast<std::vector<store_reader>*>(all)->push_back(one);
    return 0;
  }, &out);
  return out;
}

/// The oldest commit that anybody reads.
static std::size_t oldest_seen(const environment& store) {
  auto out = ~std::size_t{0};
  for (const auto& each : store.readers())
    out = std::min(out, each.sees);
  return out;
}

bool environment::has_ended_keys(bool unread) const {
  const auto txn = read();
  const reading_map here;
  return txn.has_row_keys() && txn.state_->owner->keys.can_destroy(txn.state_->live(), unread ? oldest_seen(*this) : ~std::size_t{0});
}

void environment::destroy_ended_keys(write_txn& txn) {
  const reading_map here;
  if (state_->has_row_keys)
    state_->keys.destroy(txn.state_->live(), oldest_seen(*this));
}

int environment::clear_stale_readers() const {
  int dead = 0;
  must(mdb_reader_check(current()->env.get(), &dead), "check the readers");
  return dead;
}

void environment::on_write(std::function<void(table_ref, bytes_view)> tell) { state_->on_write = std::move(tell); }

bool environment::adopt(std::unique_ptr<environment>& other) {
  constexpr std::uint64_t quickly_closed_bytes = 64U << 20;
  const bool is_large = measure().map_used_bytes > quickly_closed_bytes;
  auto taken = other->state_;
  const auto swapped = swap_files(taken->options.directory, state_->options.directory);
  if (!swapped && swapped.error().code == ec::locked)
    return false;
  state_->failed = true;
  if (!swapped)
    throw storage_failure(ec::io, swapped.error().context);
  other.reset();
  taken->options.directory = state_->options.directory;
  taken->claim = std::exchange(state_->claim, {});
  taken->writer_lock = std::move(state_->writer_lock);
  taken->commits = state_->commits;
  {
    const std::scoped_lock hold{adopting_};
    state_.swap(taken);
  }
  if (is_large)
    closing_ = std::jthread{[old = std::move(taken)]() mutable {
      while (old.use_count() > 1)
        std::this_thread::sleep_for(std::chrono::milliseconds{10});
      old.reset();
    }};
  return true;
}

static int lock_data_file(MDB_env* env, int how) {
  int file = -1;
  must(mdb_env_get_fd(env, &file), "find the data file");
  return ::flock(file, how);
}

void environment::hold_beginning() const { lock_data_file(current()->env.get(), LOCK_SH); }

bool environment::is_beginning_held() const {
  const auto now = current();
  return lock_data_file(now->env.get(), LOCK_EX | LOCK_NB) != 0 || lock_data_file(now->env.get(), LOCK_UN) != 0;
}

} // namespace signet::storage
