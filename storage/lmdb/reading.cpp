// Reads rows, from the overlay first and then from LMDB.
#include "storage/lmdb/state.hpp"

namespace signet::storage {
namespace {

bool starts_with(bytes_view text, bytes_view prefix) {
  return text.size() >= prefix.size() &&
         (prefix.empty() || std::memcmp(text.data(), prefix.data(), prefix.size()) == 0);
}

} // namespace

struct row_cursor::state {
  read_txn::state& txn;
  table_ref where;
  const overlay* changes = txn.changes_of(where);
  MDB_cursor* cursor = nullptr;
  // The next row of each source. That of LMDB is unchecked until it is handed out.
  std::optional<row> stored{};
  std::optional<overlay::change> changed{};
  bool is_placed = false, is_stored_taken = false, is_changed_taken = false;

  void move(MDB_val key, MDB_cursor_op how) {
    MDB_val value{};
    const int rc = cursor != nullptr ? mdb_cursor_get(cursor, &key, &value, how) : MDB_NOTFOUND;
    if (rc != MDB_SUCCESS && rc != MDB_NOTFOUND)
      give_up(rc, "read table " + std::string{where.name});
    stored = rc == MDB_SUCCESS ? std::optional{row{to_view(key), to_view(value)}} : std::nullopt;
  }

  std::optional<row> take() {
    for (;;) {
      if (is_stored_taken)
        move({}, MDB_NEXT);
      if (is_changed_taken)
        changed = changes->first_after(where, changed->key, txn.version);
      is_stored_taken = stored && (!changed || as_text(stored->key) <= as_text(changed->key));
      is_changed_taken = changed && (!stored || as_text(changed->key) <= as_text(stored->key));
      if (!is_changed_taken)
        return stored ? std::optional{row{stored->key, txn.value_of(where, stored->key, stored->value)}} : std::nullopt;
      if (changed->value)
        return row{changed->key, *changed->value};
    }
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
  auto& s = *state_;
  const reading_map here;
  s.move(to_val(from), from.empty() ? MDB_FIRST : MDB_SET_RANGE);
  if (s.cursor != nullptr && !from.empty() && (!s.stored || as_text(s.stored->key) != as_text(from)))
    s.txn.must_be_absent(s.where, from);
  s.changed = s.changes != nullptr ? s.changes->first_from(s.where, from, s.txn.version) : std::nullopt;
  s.is_stored_taken = s.is_changed_taken = false;
  s.is_placed = true;
  return s.take();
}
std::optional<row> row_cursor::next() {
  const reading_map here;
  return state_->is_placed ? state_->take() : seek({});
}

read_txn::read_txn(std::unique_ptr<state> s) : state_{std::move(s)} {}
read_txn::read_txn(read_txn&&) noexcept = default;
read_txn::~read_txn() = default;

std::uint64_t read_txn::opening() const { return state_->owner->opening; }

store_version read_txn::version() const { return {opening(), state_->version}; }

std::optional<bytes_view> read_txn::get(table_ref where, bytes_view key) const {
  const auto table = state_->handle(where);
  if (table == absent)
    return std::nullopt;
  if (const auto* changes = state_->changes_of(where))
    if (const auto changed = changes->find(where, key, state_->version))
      return changed->value;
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
  auto last = state_->around(where, behind).before;
  const auto* changes = state_->changes_of(where);
  auto changed = changes != nullptr ? changes->last_before(where, behind, state_->version) : std::nullopt;
  while (changed && starts_with(changed->key, prefix) && (!last || as_text(changed->key) >= as_text(last->key))) {
    if (changed->value)
      return row{changed->key, *changed->value};
    last = state_->around(where, changed->key).before;
    changed = changes->last_before(where, changed->key, state_->version);
  }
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
  const auto* changes = state_->changes_of(where);
  const auto added = changes != nullptr ? changes->added_rows(where, state_->version) : 0;
  return static_cast<std::uint64_t>(static_cast<std::int64_t>(about.ms_entries) + added);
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

} // namespace signet::storage
