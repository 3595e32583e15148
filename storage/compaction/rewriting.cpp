#include "storage/compaction/rewriting.hpp"

#include "messages/util/failpoints.hpp"
#include "storage/lmdb/store_files.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/snapshot/install.hpp"
#include "storage/tables/tables.hpp"

#include <algorithm>

namespace signet::storage {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t copied_bytes_per_commit = 32U << 20;

fs::path workshop_of(const fs::path& data) { return data / "rewriting"; }

[[noreturn]] void refuse_copy() {
  throw storage_failure(ec::io, "the compacted store differs from the original; the original is unchanged");
}

} // namespace

rewriter::rewriter(environment& store, environment_options to)
    : store_{store}, data_{std::exchange(to.directory, workshop_of(to.directory))} {
  forget_rewriting(data_);
  const auto txn = store.read();
  if (const auto live = txn.live_bytes(all_tables()), free = store.measure().disk_free_bytes; free < live + live / 2)
    throw storage_failure(ec::disk_full, data_.string() + " needs free space for a second copy of the store: " +
                                             std::to_string((live >> 20) * 3 / 2 + 1) + " MiB, and " +
                                             std::to_string(free >> 20) + " are free");
  for (const auto where : all_tables())
    total_ += 2 * txn.count(where);
  to.with_row_keys = to.with_row_keys || txn.has_row_keys();
  auto opened = make_store_directory(to.directory, data_).and_then([&] { return environment::open(to, all_tables()); });
  if (!opened)
    throw storage_failure(opened.error().code, opened.error().context);
  fresh_ = std::move(*opened);
  SIGNET_FAILPOINT("rewriting_begun");
  store.on_write([this](table_ref where, bytes_view key) {
    if (where.slot < table_ || (where.slot == table_ && as_text(key) < as_text(from_)))
      written_.emplace(where.slot, as_text(key));
  });
}

rewriter::~rewriter() {
  store_.on_write(nullptr);
  fresh_.reset();
  forget_rewriting(data_);
}

void rewriter::catch_up(const read_txn& from, write_txn& to) {
  for (const auto& [slot, key] : std::exchange(written_, {})) {
    const auto where = all_tables()[slot];
    if (const auto found = from.get(where, as_bytes(key)))
      to.put(where, as_bytes(key), *found);
    else
      to.erase(where, as_bytes(key));
    from.forget_rows();
  }
}

void rewriter::pass_table(const read_txn& from, write_txn& to, std::size_t& left_bytes) {
  constexpr std::size_t row_cost_bytes = 128;
  const auto tables = all_tables();
  const auto where = tables[table_ % tables.size()];
  from.scan(where, std::exchange(from_, {}), [&](const row& found) {
    if (left_bytes == 0) {
      from_ = to_bytes(found.key);
      return false;
    }
    if (table_ < tables.size())
      to.put(where, found.key, found.value);
    else if (const auto copy = to.get(where, found.key); !copy || as_text(*copy) != as_text(found.value))
      refuse_copy();
    left_bytes -= std::min(left_bytes, row_cost_bytes + found.value.size());
    total_ = std::max(total_, ++done_);
    from.forget_rows();
    to.forget_rows();
    return true;
  });
  if (!from_.empty())
    return;
  if (from.count(where) != to.count(where))
    refuse_copy();
  if (++table_ == tables.size())
    left_bytes = 0; // what is compared is read from the file
}

bool rewriter::step(std::size_t size_bytes) {
  const auto end = 2 * all_tables().size();
  const auto from = store_.read();
  auto to = fresh_->write();
  fresh_->destroy_ended_keys(to);
  catch_up(from, to);
  while (size_bytes > 0 && table_ < end)
    pass_table(from, to, size_bytes);
  to.commit();
  SIGNET_FAILPOINT(table_ == end ? "rewriting_compared" : "rewriting_copied");
  return table_ == end;
}

bool rewriter::swap() {
  SIGNET_FAILPOINT("rewriting_before_swap");
  if (!store_.adopt(fresh_))
    return false;
  SIGNET_FAILPOINT("rewriting_after_swap");
  return true;
}

void forget_rewriting(const fs::path& data) { remove_store_directory(workshop_of(data)); }

void finish_shredding(const fs::path& data) {
  constexpr int waits_max = 100;
  auto state = shredding::goes_on;
  for (int waits = 0; waits < waits_max && (state = shred_replaced(data)) != shredding::done;
       waits += state == shredding::waits ? 1 : 0)
    std::this_thread::sleep_for(std::chrono::milliseconds{state == shredding::waits ? 50 : 0});
}

status rewrite_store(const rewriting_options& options) try {
  // Open as if to write: no node runs from here on.
  auto old = environment::open({.directory = options.data, .encrypted_by = options.from}, all_tables());
  if (!old)
    return std::unexpected(old.error());
  // Another version may have tables that this one would leave behind.
  if (const auto format = find_format((*old)->read()); !format || format->min_reader > format_version)
    return fail(ec::wrong_format, "the store in " + options.data.string() +
                                      " was written by another version of signet; run this command with that version");
  snapshot_install::forget(options.data); // it has the old key
  rewriter work{**old,
                {.directory = options.data,
                 .map_bytes = ample_map_bytes(options.data),
                 .encrypted_by = options.to,
                 .with_row_keys = options.adds_row_keys}};
  for (bool whole = false; !whole;) {
    whole = work.step(copied_bytes_per_commit);
    if (options.progress)
      options.progress(work.rows_done(), work.rows());
  }
  if (auto done = options.before_swap(); !done)
    return done;
  while (!work.swap())
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  return options.after_swap().transform([&] { finish_shredding(options.data); });
} catch (const storage_failure& failure) {
  return std::unexpected(failure.why());
}

} // namespace signet::storage
