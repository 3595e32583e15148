#include "actors/files/sweep.hpp"

#include "storage/views/files.hpp"

namespace signet {
namespace {

constexpr int swept_at_once = 1'000;
constexpr std::uint64_t sweep_rest_ms = 2'000, shredding_ms_max = 20;

} // namespace

void file_sweep::step() {
  const auto now = keeper_.ports().clock.steady();
  if (row_ || rows_at_ <= now) {
    look_at_rows();
    rows_at_ = now + sweep_rest_ms + found_.files / 2;
  }
  if (name_ != std::filesystem::directory_iterator{} || directory_at_ <= now) {
    look_at_directory();
    directory_at_ = now + sweep_rest_ms + found_.files / 2;
  }
}

void file_sweep::look_at_rows() {
  const auto& ports = keeper_.ports();
  std::vector<std::pair<digest, storage::file_row>> rows;
  const auto from = std::exchange(row_, std::nullopt).value_or(digest{});
  storage::scan<storage::table::files>(ports.disk.read(), from.view(), [&](const auto& key, const storage::file_row& row) {
    if (rows.size() == swept_at_once)
      row_ = key.id;
    else
      rows.emplace_back(key.id, row);
    return !row_;
  });
  for (const auto& [id, row] : rows) {
    const bool is_missing = row.stored && !files_.has(id);
    if (is_missing && !keeper_.fetch(row)) {
      row_ = id;
      return;
    }
    ++so_far_.files;
    so_far_.size_bytes += row.name.size_bytes;
    so_far_.missing += is_missing ? 1 : 0;
    const file_change drop{file_change::kind::dropped, row.name};
    if (value(row.until) != 0 && storage::judge_file_change(ports.disk.read(), ports.clock.wall(), drop) == ec::ok)
      ports.propose(file_changed_entry(drop), true, [](ec) {});
  }
  if (!row_)
    found_ = std::exchange(so_far_, {});
}

void file_sweep::look_at_directory() {
  const std::filesystem::directory_iterator end;
  const auto& ports = keeper_.ports();
  std::error_code none;
  if (name_ == end)
    name_ = {files_.directory(), none};
  const auto until = ports.clock.steady() + shredding_ms_max;
  for (int left = swept_at_once; left > 0 && name_ != end && ports.clock.steady() < until; --left, name_.increment(none)) {
    const auto id = digest::parse(name_->path().stem().string());
    const auto txn = ports.disk.read();
    if (id && !storage::find_file(txn, *id) && storage::file_store::shred(name_->path(), storage::read_applied(txn).index))
      keeper_.forget(*id);
  }
}

} // namespace signet
