// Reading and writing rows.
#include "storage/lmdb/state.hpp"

namespace signet::storage {
namespace {

bool starts_with(bytes_view text, bytes_view prefix) {
  return text.size() >= prefix.size() &&
         (prefix.empty() || std::memcmp(text.data(), prefix.data(), prefix.size()) == 0);
}

} // namespace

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

store_version read_txn::version() const { return {opening(), mdb_txn_id(state_->live())}; }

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
    s.key()->encrypt(s.nonces.next(), name.view(), bytes_view{s.scratch}.subspan(key.size(), size),
                     s.scratch.data() + value_end);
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
  if (s.observer != nullptr) // first: `value` may lie in a page that is about to change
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
  s.txn = nullptr; // freed by mdb_txn_commit, whatever it returns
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

} // namespace signet::storage
