#include "storage/lmdb/environment.hpp"

#include "storage/lmdb/data_file.hpp"
#include "storage/lmdb/state.hpp"
#include "storage/lmdb/store_files.hpp"

#include <fcntl.h>
#include <sodium.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

namespace signet::storage {

environment::environment(std::unique_ptr<state> s) : state_{std::move(s)} {}
environment::~environment() = default;

result<std::unique_ptr<environment>> environment::open(const environment_options& options,
                                                       std::span<const table_ref> wanted) try {
  std::vector<table_ref> tables{wanted.begin(), wanted.end()};
  tables.push_back(tail_table);
  if (sodium_init() < 0)
    return fail(ec::internal, "cannot initialize libsodium");
  if (auto sound = check_tables(tables); !sound)
    return std::unexpected(sound.error());
  auto s = std::make_unique<state>();
  s->options = options;
  use_test_key(s->options);
  auto data = options.directory / "data.mdb";
  std::error_code failed;
  if (options.read_only) {
    if (!fs::exists(data, failed))
      return fail(ec::not_found, data.string());
  } else if (auto made = make_durable_directories(options.directory); !made) {
    return std::unexpected(made.error());
  }
  if (auto local = check_local_disk(options.directory); !local)
    return std::unexpected(local.error());
  auto claim = opened_here::claim(options.directory);
  if (!claim)
    return fail(ec::locked, options.directory.string() + " is open in this process already");
  s->claim = std::move(*claim);
  if (!options.read_only) {
    auto lock = lock_for_writing(options.directory);
    if (!lock)
      return std::unexpected(lock.error());
    s->writer_lock = std::move(*lock);
    if (!fs::exists(data, failed))
      if (auto made = create_data_file(s->options, tables, data_file_of(options.directory)); !made)
        return std::unexpected(made.error());
  }
  auto size = fs::file_size(data, failed);
  if (failed || size < 2 * 512)
    return fail(ec::corrupt, data.string() + " is too short to be a data file");
  if (!options.read_only)  // beside a writer nobody could say
    if (auto whole = check_length(data); !whole)
      return std::unexpected(whole.error());
  auto flags = open_flags | (options.read_only ? MDB_RDONLY : 0U) | (SIGNET_BUG("NOSYNC") ? MDB_NOSYNC : 0U);
  const auto unswapped = keep_files(options.directory);
  auto env = open_env(options, options.directory, flags, tables.size());
  if (!env)
    return std::unexpected(env.error());
  s->env = std::move(*env);
  if (int file = -1; mdb_env_get_fd(s->env.get(), &file) == 0)
    hold_data_file(file);
  if (auto fits = check_key(s->env.get(), s->options); !fits)
    return std::unexpected(fits.error());
  auto opened = open_tables(s->env.get(), tables, false, s->tables);
  if (opened && !options.read_only && std::find(s->tables.begin(), s->tables.end(), absent) != s->tables.end())
    opened = open_tables(s->env.get(), tables, true, s->tables);  // a newer program brings a new table
  if (!opened)
    return std::unexpected(opened.error());
  s->has_row_keys = s->keys.open(s->env.get());
  for (const auto table : tables)
    s->refs[table.slot] = table;
  std::unique_ptr<environment> out{new environment(std::move(s))};
  replay_tail(out->state_, true);
  return out;
} catch (const storage_failure& failure) {
  return std::unexpected(failure.why());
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
    return std::unexpected(lock.error());
  const auto aside = directory / name;
  if (fs::exists(aside, failed))
    return fail(ec::already_exists, aside.string());
  if (auto made = make_store_directory(aside, directory); !made)
    return made;
  if (::rename(data_file_of(directory).c_str(), data_file_of(aside).c_str()) != 0)
    return fail(ec::io, system_error("rename", directory / "data.mdb"));
  fs::rename(tail_file_of(directory), tail_file_of(aside), failed);  // if there is one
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
    return std::unexpected(env.error());
  const auto mark = find_mark(env->get());
  return mark ? result<bool>{mark->has_value()} : std::unexpected(mark.error());
}

std::shared_ptr<environment::state> environment::current() const {
  const std::scoped_lock hold{adopting_};
  return state_;
}

read_txn environment::read_committed(const std::shared_ptr<state>& now) {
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
  return read_txn{std::make_unique<read_txn::state>(now, txn, false)};
}

read_txn environment::read() const {
  const auto now = current();
  if (now->options.read_only)
    replay_tail(now, false);
  std::unique_lock hold{now->publishing};
  auto changes = now->changes;
  const auto version = now->version;
  hold.unlock();
  auto out = read_committed(now);
  // A newer commit holds all of these changes. The version is then too low, which is_unchanged() allows.
  if (changes && changes->base_commit() == mdb_txn_id(out.state_->live()))
    out.state_->changes = std::move(changes);
  out.state_->version = version;
  return out;
}

write_txn environment::write() {
  if (state_->options.read_only)
    throw storage_failure(ec::internal, "opened read-only");
  if (state_->failed)
    throw storage_failure(ec::io, "an earlier write failed; this process may not write again");
  auto txn = has_tail() ? std::move(read_committed(state_).state_) : std::make_unique<read_txn::state>(state_, nullptr, false);
  txn->version = state_->version + 1;
  txn->changes = state_->changes;
  txn->collects_in = state_->changes.get();
  if (!has_tail())
    txn->write_through();
  return write_txn{std::move(txn)};
}

bool environment::is_unchanged(table_ref where, store_version version) const {
  const std::scoped_lock hold{adopting_};
  return !state_->options.read_only && state_->opening == version.opening && state_->written_in[where.slot] <= version.commit;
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
  txn.state_->write_through();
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
  std::error_code ignored;  // the new data file has everything, and does not refer to it
  fs::remove(tail_file_of(state_->options.directory), ignored);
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

void environment::hold_snapshot() const { lock_data_file(current()->env.get(), LOCK_SH); }

bool environment::is_snapshot_held() const {
  const auto now = current();
  return lock_data_file(now->env.get(), LOCK_EX | LOCK_NB) != 0 || lock_data_file(now->env.get(), LOCK_UN) != 0;
}

} // namespace signet::storage
