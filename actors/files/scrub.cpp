#include "actors/files/scrub.hpp"

#include "storage/views/files.hpp"

namespace signet {
namespace {

constexpr std::uint64_t scrub_slice_ms = 10, first_pass_after_ms = 60'000, scrubbed_bytes_per_ms_min = 4'096;
/// What a census has verified is remembered for so long after its last question.
constexpr std::uint64_t verified_kept_ms = 600'000;

} // namespace

file_scrub::file_scrub(storage::file_store& files, file_service& service, std::uint64_t period_ms)
    : files_{files}, service_{service}, period_ms_{period_ms}, pass_at_{now() +
                                                                        std::min(period_ms, first_pass_after_ms)} {}

file_scrub::finding file_scrub::check(const digest& id, std::uint64_t age_ms) {
  asked_ = now();
  const auto row = storage::find_file(service_.ports().disk.read(), id);
  if (!row || !files_.has(id)) {
    verified_.erase(id);
    return {copy_state::lacking, row ? service_.held_so_far(id) : 0};
  }
  if (const auto verified = verified_.find(id); verified != verified_.end() && verified->second + age_ms >= now())
    return {copy_state::verified, row->name.blocks()};
  return {copy_state::verifying,
          requested_.try_emplace(id, reading{*row, {files_, *row}}).first->second.check.checked_blocks()};
}

std::size_t file_scrub::read_on(reading& what) {
  if (what.check.is_done())
    return 0;
  const auto piece = what.check.read_next();
  if (const auto id = what.row.name.id(); // it may have been deleted or evicted meanwhile
      !piece && files_.has(id) && storage::find_file(service_.ports().disk.read(), id))
    service_.repair(what.row, render(piece.error()));
  return piece ? piece->blocks.size() : 0;
}

void file_scrub::step(std::uint64_t stored_bytes) {
  const auto until = now() + scrub_slice_ms;
  while (!requested_.empty() && now() < until) {
    auto& [id, first] = *requested_.begin();
    if (read_on(first) > 0)
      continue;
    if (first.check.is_done())
      verified_[id] = now();
    requested_.erase(requested_.begin());
  }
  if (asked_ + verified_kept_ms < now())
    verified_.clear();
  if (period_ms_ == 0)
    return;
  if (!is_passing_ && pass_at_ <= now()) {
    is_passing_ = true;
    pass_at_ = now() + period_ms_;
  }
  // A pass takes half of its period at most. Unused time is not saved up.
  const auto earned = std::max(scrubbed_bytes_per_ms_min, 2 * stored_bytes / period_ms_) *
                      std::min<std::uint64_t>(value(now()) - value(stepped_), 1'000);
  stepped_ = now();
  credit_bytes_ = std::min<std::int64_t>(credit_bytes_, 0) + static_cast<std::int64_t>(earned);
  pass_on(until);
}

void file_scrub::pass_on(steady_ms until) {
  while (is_passing_ && credit_bytes_ > 0 && now() < until) {
    if (const auto read = current_ ? read_on(*current_) : 0; read > 0) {
      credit_bytes_ -= static_cast<std::int64_t>(read);
      continue;
    }
    current_.reset();
    const auto next = storage::read_files(service_.ports().disk.read(), after_, 1);
    is_passing_ = !next.empty();
    after_ = is_passing_ ? std::optional{next.front().name.id()} : std::nullopt;
    if (!is_passing_)
      ++passes_;
    else if (next.front().stored && files_.has(*after_))
      current_.emplace(reading{next.front(), {files_, next.front()}});
  }
}

} // namespace signet
