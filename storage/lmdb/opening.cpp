#include "storage/lmdb/opening.hpp"

#include "storage/lmdb/data_file.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "storage/lmdb/row_checks.hpp"
#include "storage/lmdb/row_keys.hpp"
#include "storage/lmdb/store_files.hpp"

#include <cstdlib>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace signet::storage::lmdb {
namespace {

// An encrypted data file has one more table, with an encrypted row of nothing: so it says what it is, and a wrong key
// is known before anything is read or written.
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

} // namespace

std::string system_error(const char* doing, const fs::path& path, int number) {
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
    rc = mdb_env_set_maxdbs(raw, static_cast<MDB_dbi>(tables + row_keys::tables + 1)); // and the mark
  if (rc == 0)
    rc = mdb_env_open(raw, path.c_str(), flags, 0600);
  if (rc != 0)
    return fail(rc == ENOENT ? ec::not_found : code_of(rc), sentence(rc, "open " + path.string()));
  (void)mdb_reader_check(raw, nullptr); // killed readers may hold all slots
  return env;
}

status open_tables(MDB_env* env, std::span<const table_ref> tables, bool create, handles& out) {
  const reading_map here;
  MDB_txn* txn = nullptr;
  if (int rc = mdb_txn_begin(env, nullptr, create ? 0 : MDB_RDONLY, &txn); rc != 0)
    return fail(code_of(rc), sentence(rc, "begin"));
  for (auto table : tables)
    if (int rc = mdb_dbi_open(txn, std::string{table.name}.c_str(), create ? MDB_CREATE : 0, &out[table.slot]);
        rc == MDB_NOTFOUND) {
      out[table.slot] = absent;
    } else if (rc != 0) {
      mdb_txn_abort(txn);
      return fail(code_of(rc), sentence(rc, "open table " + std::string{table.name}));
    }
  if (int rc = mdb_txn_commit(txn); rc != 0)
    return fail(code_of(rc), sentence(rc, "create the tables"));
  return {};
}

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
    return std::unexpected(mark.error());
  const auto data = options.directory.string();
  const auto* key = options.encrypted_by.get();
  if (!*mark && key == nullptr)
    return {};
  if (!*mark)
    return fail(ec::configuration,
                "the store in " + data + " is not encrypted, but " + data +
                    "/keys/data.key exists: encryption or decryption was interrupted. Next: signet encryption on, "
                    "or off, --data " +
                    data);
  if (key == nullptr)
    return fail(ec::configuration,
                "the store in " + data + " is encrypted, and " + data +
                    "/keys/data.key, which decrypts it, is missing; restore it from your copy of the keys");
  if (!key->decrypt(row_name{mark_table, as_bytes(mark_key)}.view(), **mark))
    return fail(ec::configuration, "the store in " + data + " was encrypted with another data.key than the one in " +
                                       data + "/keys; restore the one that belongs to it");
  return {};
}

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
      return std::unexpected(env.error());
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

void use_test_key([[maybe_unused]] environment_options& options) {
#ifdef SIGNET_TEST_HOOKS
  static const bool wanted = std::getenv("SIGNET_ENCRYPTED_STORES") != nullptr;
  if (wanted && !options.encrypted_by)
    options.encrypted_by = std::make_shared<const data_key>(
        data_key::from_bytes(std::array<std::uint8_t, data_key::size>{'t', 'e', 's', 't'}));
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

} // namespace signet::storage::lmdb
