#include "actors/files/recent_blocks.hpp"

namespace signet {
namespace {

constexpr std::uint64_t recent_for_ms = 5'000;
constexpr std::size_t recent_pieces_max = 4'096;

} // namespace

void recent_blocks::add(const digest& file, std::uint32_t first, bytes blocks, steady_ms now) {
  const auto size = blocks.size();
  if (!pieces_.emplace(position{file, first}, std::move(blocks)).second)
    return;
  by_age_.emplace_back(now, position{file, first});
  for (size_bytes_ += size; size_bytes_ > bytes_max_ || by_age_.size() > recent_pieces_max;)
    drop_oldest();
}

void recent_blocks::drop_oldest() {
  size_bytes_ -= pieces_.extract(by_age_.front().second).mapped().size();
  by_age_.pop_front();
}

void recent_blocks::expire(steady_ms now) {
  while (!by_age_.empty() && by_age_.front().first + recent_for_ms <= now)
    drop_oldest();
}

bytes_view recent_blocks::piece_from(const file_name& file, std::uint32_t first) const {
  if (pieces_.empty())
    return {};
  const auto id = file.id();
  auto piece = pieces_.upper_bound({id, first});
  if (piece == pieces_.begin() || (--piece)->first.first != id)
    return {};
  const bytes_view blocks{piece->second};
  return blocks.subspan(std::min(blocks.size(), file.offset_of(first) - file.offset_of(piece->first.second)));
}

std::optional<bytes> recent_blocks::find(const file_name& file, std::uint32_t first, std::uint32_t count) const {
  const auto start = file.offset_of(first), size = file.offset_of(first + count) - start;
  bytes out;
  for (auto next = first; out.size() < size;) {
    const auto piece = piece_from(file, next);
    if (piece.empty())
      return std::nullopt;
    append(out, piece.first(std::min(piece.size(), size - out.size())));
    while (next < first + count && file.offset_of(next) < start + out.size())
      ++next;
  }
  return out;
}

} // namespace signet
