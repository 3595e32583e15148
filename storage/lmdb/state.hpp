#pragma once
// What an environment and a transaction hold. For this module only: no other module sees a handle of LMDB.

#include "messages/util/hooks.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "storage/lmdb/opening.hpp"
#include "storage/lmdb/packing.hpp"
#include "storage/lmdb/row_checks.hpp"
#include "storage/lmdb/row_keys.hpp"
#include "storage/lmdb/tail_file.hpp"

#include <algorithm>
#include <atomic>
#include <map>

namespace signet::storage::lmdb {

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
  std::size_t left_ = 0, block_bytes_ = 1024; // most transactions read little
};

/// Of the rows that one transaction writes: 16 random bytes for all of them, and a number for each. So none comes
/// again, also after a crash, in a copied directory or in a restored one.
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

} // namespace signet::storage::lmdb

namespace signet::storage {

using namespace lmdb;

struct environment::state {
  static inline std::atomic<std::uint64_t> openings{0};
  const std::uint64_t opening = ++openings;
  environment_options options;
  opened_here claim;
  env_ptr env;
  descriptor writer_lock;
  handles tables{};
  std::array<table_ref, std::tuple_size_v<handles>> refs{}; ///< by slot
  /// The newest version that writes to each table. It is noted before any reader can see the rows.
  std::array<std::atomic<std::uint64_t>, std::tuple_size_v<handles>> written_in{};
  row_keys keys;
  bool has_row_keys = false;
  std::function<void(table_ref, bytes_view)> on_write;
  latency_histogram commits{latency_bounds};
  std::atomic<bool> failed = false; // a write or commit went wrong: nobody may write again

  std::optional<tail_file> tail;
  std::mutex replaying; // the threads of a process that only reads take turns as the overlay's writer
  std::optional<std::size_t> replayed_commit;

  // What a new read transaction sees. The writer needs the lock only to change it.
  std::mutex publishing;
  std::shared_ptr<overlay> changes; ///< null: the tail is closed
  std::uint64_t version = 1;

  void publish(std::shared_ptr<overlay> next) {
    const std::scoped_lock hold{publishing};
    changes.swap(next);
    ++version;
  }
  std::size_t last_commit() const {
    MDB_envinfo about{};
    must(mdb_env_info(env.get(), &about), "find the last commit");
    return about.me_last_txnid;
  }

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
  std::map<std::pair<std::uint8_t, bytes>, std::optional<bytes>> before; ///< stored bytes of those rows, or none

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

struct read_txn::state {
  std::shared_ptr<environment::state> owner;
  MDB_txn* txn;
  bool writes;              ///< `txn` does. Otherwise a write transaction collects its rows in the owner's overlay.
  bool keeps_sizes = false; ///< see write_txn::repair_in_place
  std::shared_ptr<const overlay> changes; ///< that follow `txn`; may be null
  std::uint64_t version = 0;
  overlay* collects_in = nullptr; ///< until the write transaction has ended
  std::size_t collected_bytes = 0;
  write_observer* observer = nullptr;
#ifdef SIGNET_TEST_HOOKS
  split_commit split;
#endif
  bytes scratch; // the key and value of a put, out of the way of the pages that the put moves
  decrypted_rows decrypted;
  row_nonces nonces;

  state(std::shared_ptr<environment::state> owner_, MDB_txn* txn_, bool writes_)
      : owner{std::move(owner_)}, txn{txn_}, writes{writes_} {}
  state(const state&) = delete;
  ~state() {
    if (collects_in != nullptr)
      collects_in->undo();
    end_lmdb_txn();
  }
  void end_lmdb_txn() {
    if (txn == nullptr)
      return;
    if (writes)
      mdb_txn_abort(std::exchange(txn, nullptr));
    else
      owner->give_back(std::exchange(txn, nullptr));
  }

  // writing.cpp
  /// Continues in a write transaction of LMDB, which first gets the rows of the overlay.
  void write_through();
  bool collect(const overlay::change& what);
  void store_row(table_ref where, bytes_view key_, bytes_view value);
  bool remove_row(table_ref where, bytes_view key_);
  void commit(bool renews_tail_key);
  void publish();

  /// Null: LMDB has the whole table.
  const overlay* changes_of(table_ref where) const {
    return changes && changes->touches(where) ? changes.get() : nullptr;
  }
  /// Whether LMDB has the row, even if it is damaged.
  bool is_stored(table_ref where, bytes_view key_) const {
    const reading_map here;
    auto name = to_val(key_);
    MDB_val stored{};
    const int rc = mdb_get(live(), handle(where), &name, &stored);
    if (rc != MDB_SUCCESS && rc != MDB_NOTFOUND)
      give_up(rc, "read " + about(where, key_));
    return rc == MDB_SUCCESS;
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
    (void)live();
    if (owner->written_in[where.slot] != version)
      owner->written_in[where.slot] = version;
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
      (void)checked_value_of(where, key_, to_view(stored));
      owner->keys.end_key_of(to_view(stored));
    } catch (const storage_failure&) {
      // It is being repaired.
    }
    decrypted.clear(before);
  }
  void report_damage(table_ref where, bytes_view key_) const {
    owner->options.on_damaged_row ? owner->options.on_damaged_row(where, key_) : refuse_row(where, key_);
  }
  /// See environment_options::on_damaged_row.
  bytes_view value_of(table_ref where, bytes_view key_, bytes_view stored) try {
    return checked_value_of(where, key_, stored);
  } catch (const storage_failure& why) {
    if (why.code() != ec::corrupt || !owner->options.on_damaged_row)
      throw;
    report_damage(where, key_);
    return damaged_value;
  }
  /// What was put there, or storage_failure.
  bytes_view checked_value_of(table_ref where, bytes_view key_, bytes_view stored) {
    if (!is_wrapped(where))
      return plain_of(where, key_, stored);
    constexpr std::size_t row_bytes_max = 64U << 20; // a damaged length may say anything
    const auto size = stored.size() - row_keys::slot_bytes;
    auto* room = size <= row_bytes_max ? decrypted.room_for(size) : nullptr;
    if (room != nullptr && owner->keys.unwrap(live(), stored, room))
      if (const auto value = unpack(plain_of(where, key_, {room, size}),
                                    [this](std::size_t wanted) { return decrypted.room_for(wanted); }))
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
  /// LMDB finds a key by the order of its pages, which carry no checks: one flipped bit could hide a row, and what is
  /// missing would be taken for new. So the rows on both sides of the gap are looked at: they must be what was written,
  /// and the key belong between them. An empty key stands for the end of the table.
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
        report_damage(where, wanted);
      return row{name, value_of(where, name, to_view(value))};
    };
    gap out;
    if (!wanted.empty())
      out.at_or_behind = look(MDB_SET_RANGE);
    out.before = look(out.at_or_behind ? MDB_PREV : MDB_LAST);
    if (MDB_stat about{};
        !out.at_or_behind && !out.before && mdb_stat(live(), handle(where), &about) == 0 && about.ms_entries != 0)
      report_damage(where, wanted);
    return out;
  }
  void must_be_absent(table_ref where, bytes_view wanted) {
    if (const auto found = around(where, wanted).at_or_behind; found && as_text(found->key) == as_text(wanted))
      report_damage(where, wanted);
  }
};

} // namespace signet::storage
