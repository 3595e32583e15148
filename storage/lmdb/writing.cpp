// Writes rows, into the overlay or into LMDB, and ends write transactions.
#include "storage/lmdb/state.hpp"

namespace signet::storage {
namespace {

/// A larger transaction goes to LMDB at once. Writing it twice would cost more than the second flush.
constexpr std::size_t collected_bytes_max = 128U << 10;

#ifdef SIGNET_TEST_HOOKS
thread_local commit_hook hook_of_commits = nullptr;
void tell_commit(commit_moment when, const environment_options& about) {
  if (hook_of_commits != nullptr)
    hook_of_commits(when, about.directory);
}
#endif

} // namespace

#ifdef SIGNET_TEST_HOOKS
void set_commit_hook(commit_hook hook) { hook_of_commits = hook; }
#endif

void read_txn::state::write_through() {
  if (writes)
    return;
  end_lmdb_txn();
  (void)mdb_reader_check(owner->env.get(), nullptr); // what a killed reader has seen could not be used again
  if (int rc = mdb_txn_begin(owner->env.get(), nullptr, 0, &txn); rc != 0) {
    owner->failed = true;
    give_up(rc, "begin to write");
  }
  writes = true;
  owner->keys.begin();
  if (const auto earlier = std::exchange(changes, nullptr))
    earlier->for_each_change([&](const overlay::change& each) {
      if (each.value)
        store_row(each.where, each.key, *each.value);
      else
        remove_row(each.where, each.key);
    });
}

bool read_txn::state::collect(const overlay::change& what) {
  constexpr std::size_t row_cost_bytes = 64;
  collected_bytes += row_cost_bytes + what.key.size() + what.value.value_or(bytes_view{}).size();
  const bool existed = collects_in->set(what, version, [&] {
    const bool found = is_stored(what.where, what.key);
    if (!found && !what.value)
      must_be_absent(what.where, what.key);
    return found;
  });
  if (collected_bytes > collected_bytes_max)
    write_through();
  return existed;
}

void read_txn::state::store_row(table_ref where, bytes_view key_, bytes_view value) {
  // Key and value, and behind them the check, or the encrypted value.
  scratch.clear();
  append(scratch, key_);
  is_wrapped(where) ? append_packed(scratch, value) : append(scratch, value);
  const auto value_end = scratch.size(), size = value_end - key_.size();
  if (key()) {
    const auto name = row_name{where.name, key_};
    scratch.resize(value_end + size + data_key::box_overhead);
    key()->encrypt(nonces.next(), name.view(), bytes_view{scratch}.subspan(key_.size(), size),
                   scratch.data() + value_end);
  } else {
    append(scratch, check_of(where.name, key_, bytes_view{scratch}.last(size)));
  }
  auto safe_key = bytes_view{scratch}.first(key_.size());
  auto stored = bytes_view{scratch}.subspan(key() ? value_end : key_.size());
#ifdef SIGNET_TEST_HOOKS
  split.note(live(), handle(where), where, safe_key);
#endif
  const reading_map here;
  auto name = to_val(safe_key);
  end_key_of(where, safe_key);
  auto data = to_val(is_wrapped(where) ? owner->keys.wrap(live(), stored) : stored);
  if (MDB_val old{}; keeps_sizes && mdb_get(live(), handle(where), &name, &old) == 0 && old.mv_size != data.mv_size)
    throw storage_failure(ec::corrupt, "the length is damaged in " + about(where, safe_key));
  // Told that a row is the last one, LMDB leaves the page before it full. Log and events grow so.
  int rc = where.perishable ? mdb_put(live(), handle(where), &name, &data, MDB_APPEND) : MDB_KEYEXIST;
  if (rc == MDB_KEYEXIST)
    rc = mdb_put(live(), handle(where), &name, &data, 0);
  if (rc != 0) {
    owner->failed = true;
    give_up(rc, "write " + about(where, safe_key));
  }
}

bool read_txn::state::remove_row(table_ref where, bytes_view key_) {
  const reading_map here;
  end_key_of(where, key_);
  auto name = to_val(key_);
  const int rc = mdb_del(live(), handle(where), &name, nullptr);
  if (rc == MDB_NOTFOUND) {
    must_be_absent(where, key_);
    return false;
  }
  if (rc != 0) {
    owner->failed = true;
    give_up(rc, "erase " + about(where, key_));
  }
  return true;
}

void read_txn::state::commit(bool renews_tail_key) {
  (void)live();
  write_through();
  const auto tail_key = renews_tail_key ? owner->tail->draw_generation() : bytes{};
  if (renews_tail_key)
    store_row(tail_table, as_bytes(tail_row_name), tail_key);
  const reading_map here;
  owner->keys.before_commit(txn);
#ifdef SIGNET_TEST_HOOKS
  tell_commit(commit_moment::before, owner->options);
  split.commit_first(owner->env.get(), owner->tables, txn);
#endif
  const auto begun = std::chrono::steady_clock::now();
  // The handle is freed, whatever the result.
  if (int rc = mdb_txn_commit(std::exchange(txn, nullptr)); rc != 0 && !SIGNET_BUG("COMMIT_BLIND")) {
    owner->failed = true;
    give_up(rc, "commit");
  }
  owner->keys.committed();
  owner->commits.observe(std::chrono::steady_clock::now() - begun);
  if (renews_tail_key)
    owner->tail->start_generation(tail_key);
  collects_in = nullptr;
  owner->publish(owner->tail ? std::make_shared<overlay>(owner->last_commit()) : nullptr);
#ifdef SIGNET_TEST_HOOKS
  tell_commit(commit_moment::after, owner->options);
#endif
}

void read_txn::state::publish() {
  end_lmdb_txn();
  changes.reset();
  collects_in = nullptr;
  std::unique_lock hold{owner->publishing};
  owner->version = version;
  const bool has_readers = owner->changes.use_count() > 1;
  hold.unlock();
  if (!has_readers)
    owner->changes->drop_transient_rows();
}

write_txn::write_txn(std::unique_ptr<state> s) : read_txn{std::move(s)} {}
write_txn::write_txn(write_txn&&) noexcept = default;
write_txn::~write_txn() = default;

void write_txn::put(table_ref where, bytes_view key, bytes_view value) {
  auto& s = *state_;
  if (key.empty() || key.size() > key_bytes_max)
    throw storage_failure(ec::too_large, "a key of " + std::to_string(key.size()) + " bytes, " + about(where, key));
  if (SIGNET_BUG("VOTE_LOST") && as_text(key) == "hard-state" && get(where, key))
    return;
  s.announce(*this, where, key, value);
  if (s.observer != nullptr) // first: the arguments may lie in a page that is about to change
    s.observer->put(where, key, value);
  if (s.writes)
    s.store_row(where, key, value);
  else
    s.collect({where, key, value});
}

bool write_txn::erase(table_ref where, bytes_view key) {
  auto& s = *state_;
  const reading_map here;
  s.announce(*this, where, key, std::nullopt);
  const auto safe_key = to_bytes(key);
  const bool existed = s.writes ? s.remove_row(where, safe_key) : s.collect({where, safe_key, std::nullopt});
  if (existed && s.observer != nullptr)
    s.observer->erased(where, safe_key);
  return existed;
}

void write_txn::repair_in_place() {
  state_->write_through();
  state_->keeps_sizes = true;
}

void write_txn::commit() { state_->commit(state_->owner->tail && state_->owner->tail->is_used()); }

void write_txn::sync() {
  auto& s = *state_;
  if (s.writes)
    return commit();
  (void)s.live();
#ifdef SIGNET_TEST_HOOKS
  tell_commit(commit_moment::before, s.owner->options);
#endif
  s.owner->failed = true; // from here on, the transaction cannot be undone
  s.collects_in->keep();
  const auto begun = std::chrono::steady_clock::now();
  if (const auto unsaved = s.collects_in->take_unsaved(); unsaved.empty() || s.owner->tail->append(unsaved)) {
    s.owner->commits.observe(std::chrono::steady_clock::now() - begun);
    s.publish();
#ifdef SIGNET_TEST_HOOKS
    tell_commit(commit_moment::after, s.owner->options);
#endif
  } else {
    commit();
  }
  s.owner->failed = false;
}

void write_txn::publish() {
  auto& s = *state_;
  if (s.writes)
    return commit();
  (void)s.live();
  s.collects_in->keep();
  s.publish();
}

void write_txn::observe(write_observer* observer) { state_->observer = observer; }

} // namespace signet::storage
