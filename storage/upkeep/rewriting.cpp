#include "storage/upkeep/rewriting.hpp"

#include "messages/failpoints.hpp"
#include "storage/replica/rows.hpp"
#include "storage/tables/tables.hpp"

#include <algorithm>

namespace signet::storage {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t copied_bytes_per_commit = 32U << 20;

class rewriter {
public:
  rewriter(const rewriting_options& options, const environment& from, environment& to) : options_{options}, from_{from.read()}, to_{to} {
    for (const auto where : all_tables())
      total_ += 2 * from_.count(where);  // written, and then compared
  }

  void copy() {
    std::optional<write_txn> txn{to_.write()};
    std::size_t written = 0;
    for (const auto where : all_tables())
      each_row(from_, where, [&](const row& found) {
        txn->put(where, found.key, found.value);
        written += found.key.size() + found.value.size();
        if (written < copied_bytes_per_commit)
          return;
        txn->commit();
        txn.reset();
        txn.emplace(to_.write());
        written = 0;
      });
    txn->commit();
  }

  /// False: the new file does not hold what the old one does.
  bool compare() {
    const auto written = to_.read();
    for (const auto where : all_tables()) {
      row_cursor copies{written, where};
      auto copy = copies.seek({});
      bool same = true;
      each_row(from_, where, [&](const row& found) {
        same = same && copy && std::ranges::equal(copy->key, found.key) && std::ranges::equal(copy->value, found.value);
        written.forget_rows();
        copy = same ? copies.next() : std::nullopt;
      });
      if (!same || copy)
        return false;
    }
    return true;
  }

private:
  template <class Visit>
  void each_row(const read_txn& txn, table_ref where, Visit&& visit) {
    txn.scan(where, {}, [&](const row& found) {
      visit(found);
      txn.forget_rows();
      if (options_.progress && (++done_ % 4096 == 0 || done_ == total_))
        options_.progress(done_, total_);
      return true;
    });
  }

  const rewriting_options& options_;
  read_txn from_;
  environment& to_;
  std::uint64_t done_ = 0, total_ = 0;
};

/// Where the new file is written; empty before and after.
class workshop {
public:
  explicit workshop(const fs::path& data) : data_{data} { forget_rewriting(data); }
  ~workshop() { forget_rewriting(data_); }
  static fs::path of(const fs::path& data) { return data / "rewriting"; }

private:
  const fs::path& data_;
};

} // namespace

void forget_rewriting(const fs::path& data) {
  std::error_code ignored;
  fs::remove_all(workshop::of(data), ignored);
}

status rewrite_store(const rewriting_options& options) {
  // Open as if to write: no node runs from here on.
  auto old = environment::open({.directory = options.data, .map_bytes = options.map_bytes, .encrypted_by = options.from}, all_tables());
  if (!old)
    return tl::make_unexpected(old.error());
  const workshop cleared{options.data};
  const auto fresh_directory = workshop::of(options.data);
  try {
    // Another version may have tables that this one would leave behind.
    if (const auto format = find_format((*old)->read()); !format || format->min_reader > format_version)
      return fail(ec::wrong_format, "the store in " + options.data.string() + " was written by another version of signet; type this with that one");
    const auto size = (*old)->measure();
    if (const auto live = (*old)->read().live_bytes(all_tables()); size.disk_free_bytes < live + live / 2)
      return fail(ec::disk_full, options.data.string() + " needs room for a second store: " +
                                   std::to_string((live >> 20) * 3 / 2 + 1) + " MiB, and " +
                                   std::to_string(size.disk_free_bytes >> 20) + " are free");
    auto fresh = environment::open({.directory = fresh_directory, .map_bytes = std::max(options.map_bytes, 2 * size.map_used_bytes),
                                    .encrypted_by = options.to, .with_row_keys = options.adds_row_keys || (*old)->read().has_row_keys()},
                                   all_tables());
    if (!fresh)
      return tl::make_unexpected(fresh.error());
    SIGNET_FAILPOINT("rewriting_begun");
    rewriter work{options, **old, **fresh};
    work.copy();
    SIGNET_FAILPOINT("rewriting_copied");
    if (!work.compare())
      return fail(ec::corrupt, "the new store does not hold what the old one does; the old one stands as it was");
  } catch (const storage_failure& failure) {
    return tl::make_unexpected(failure.why());
  }
  SIGNET_FAILPOINT("rewriting_compared");
  if (auto done = options.before_swap(); !done)
    return done;
  SIGNET_FAILPOINT("rewriting_before_swap");
  if (auto replaced = (*old)->replace_with(fresh_directory); !replaced)
    return replaced;
  SIGNET_FAILPOINT("rewriting_after_swap");
  return options.after_swap();
}

} // namespace signet::storage
