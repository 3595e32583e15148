#include "actors/files/sweep.hpp"

#include "storage/file_bucket/placement.hpp"
#include "storage/files/inventory.hpp"
#include "storage/lmdb/store_files.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/retention/restores.hpp"
#include "storage/views/files.hpp"

namespace signet {
namespace {

constexpr std::size_t swept_at_once = 1'000, wanted_max = 100'000;
constexpr std::uint64_t sweep_rest_ms = 2'000, shredding_ms_max = 20;

} // namespace

void file_sweep::step() {
  const auto now = service_.ports().clock.steady();
  if (row_ || rows_at_ <= now) {
    look_at_rows();
    rows_at_ = now + sweep_rest_ms + found_.files / 2;
  }
  fetch_wanted();
  shreds_store_ = storage::shred_replaced(files_.directory().parent_path()) == storage::shredding::goes_on;
  if (name_ != std::filesystem::directory_iterator{} || directory_at_ <= now) {
    look_at_directory();
    directory_at_ = now + sweep_rest_ms + found_.files / 2;
  }
}

file_sweep::counts file_sweep::count() {
  const auto rows = service_.ports().disk.read().count(storage::table::files::ref);
  if (rows <= swept_at_once || (rows != found_.files && !row_))
    look_at_rows();
  auto out = found_;
  // A few new rows are uploads. Many have come with a snapshot or a catch-up, and count as missing until they are
  // looked at.
  const auto unseen = rows - std::min<std::uint64_t>(rows, std::max(found_.files, so_far_.files));
  out.missing = std::max(found_.missing, so_far_.missing) + (unseen > swept_at_once || found_.files == 0 ? unseen : 0);
  return out;
}

bool file_sweep::is_here(const storage::file_row& row) {
  const auto id = row.name.id();
  if (!files_.has(id))
    return false;
  if (opened_.contains(id))
    return true;
  if (storage::stored_file{files_, row}.looks_whole())
    return opened_.insert(id).second;
  service_.repair(row, "it is truncated, or cannot be decrypted with the keys of this node");
  return false;
}

void file_sweep::look_at_rows() {
  const auto& ports = service_.ports();
  const auto rows = storage::read_files(ports.disk.read(), row_, swept_at_once);
  const bool is_on_hold = storage::is_on_hold(ports.disk.read());
  for (const auto& row : rows) {
    ++so_far_.files;
    so_far_.size_bytes += row.name.size_bytes;
    if (row.stored && storage::needs_local_copy(ports.disk.read(), row) && !is_here(row)) {
      ++so_far_.missing;
      if (wanted_.size() < wanted_max && row.name.id() > fetched_last_)
        wanted_.insert(row.name.id());
    }
    const file_change drop{file_change::kind::dropped, row.name};
    if (!is_on_hold && value(row.until) != 0 &&
        storage::validate_file_change(ports.disk.read(), ports.clock.wall(), drop) == ec::ok)
      ports.propose(file_changed_entry(drop), true, [](ec) {});
  }
  row_ = rows.size() == swept_at_once ? std::optional{rows.back().name.id()} : std::nullopt;
  if (row_)
    return;
  found_ = std::exchange(so_far_, {});
  if (wanted_.empty())
    fetched_last_ = {};
}

void file_sweep::fetch_wanted() {
  for (; !wanted_.empty(); wanted_.erase(wanted_.begin())) {
    const auto row = storage::find_file(service_.ports().disk.read(), *wanted_.begin());
    if (row && !files_.has(*wanted_.begin()) && storage::needs_local_copy(service_.ports().disk.read(), *row) &&
        !service_.fetch(*row))
      return;
    fetched_last_ = *wanted_.begin();
  }
  if (found_.missing < wanted_max)
    fetched_last_ = {};
}

void file_sweep::look_at_directory() {
  const std::filesystem::directory_iterator end;
  const auto& ports = service_.ports();
  std::error_code none;
  if (name_ == end)
    name_ = {files_.directory(), none};
  const auto until = ports.clock.steady() + shredding_ms_max;
  for (auto left = swept_at_once; left > 0 && name_ != end && ports.clock.steady() < until;
       --left, name_.increment(none)) {
    const auto id = digest::parse(name_->path().stem().string());
    const auto applied = storage::read_applied(ports.disk.read()).index;
    const auto row = id ? storage::find_file(ports.disk.read(), *id) : std::nullopt;
    if (row)
      cache_.discover(*row, name_->path());
    if (!id || row)
      continue;
    // On hold, the files that are newer than the backup stay, for a restore from a later one.
    const bool is_on_hold = storage::is_on_hold(ports.disk.read());
    const auto known_up_to = is_on_hold       ? storage::find_restored(ports.disk.read()).value()
                             : has_caught_up_ ? log_index{UINT64_MAX}
                                              : applied;
    if (storage::file_store::shred(name_->path(), known_up_to)) {
      service_.forget(*id);
      cache_.forget(*id);
      opened_.erase(*id);
    } else if (!has_caught_up_ && !is_on_hold) {
      catch_up(*id);
    }
  }
}

/// A file names the entry that announced it, so that a store which is being rebuilt keeps the files that it does not
/// know yet. But that entry may never come: a restore has rolled it back, or the number is damaged. Once this node has
/// applied an entry that it proposed itself, it knows all entries from before its start. The entry drops a file that
/// does not exist, which changes nothing.
void file_sweep::catch_up(const digest& unknown) {
  if (std::exchange(is_catching_up_, true))
    return;
  const file_change nothing{file_change::kind::dropped, {permalink{unknown.raw}, unknown}};
  service_.ports().propose(file_changed_entry(nothing), true, [this](ec code) {
    is_catching_up_ = false;
    has_caught_up_ = code == ec::ok;
  });
}

} // namespace signet
