#include "gateway/core/position_set.hpp"

namespace signet::gateway {

bool position_set::contains(std::uint64_t position) const {
  const auto found = pages_.find(position / page_positions);
  return found != pages_.end() && (found->second.bits.at(position % page_positions / 8) >> position % 8 & 1) != 0;
}

void position_set::add(std::uint64_t position) {
  pages_[position / page_positions].bits.at(position % page_positions / 8) |=
      static_cast<std::uint8_t>(1U << position % 8);
  changed_.insert(position / page_positions);
}

void position_set::add_all(const position_set& other) {
  for (const auto& [number, each] : other.pages_) {
    auto& bits = pages_[number].bits;
    std::ranges::transform(bits, each.bits, bits.begin(), std::bit_or<std::uint8_t>{});
    changed_.insert(number);
  }
}

bool position_set::reaches(std::uint64_t number, const page& which, std::uint64_t position) {
  for (auto at = page_bytes; at-- > 0;)
    if (const auto bits = which.bits.at(at); bits != 0)
      return number * page_positions + 8 * at + static_cast<std::uint64_t>(std::bit_width(bits)) > position;
  return false;
}

bool position_set::reaches(std::uint64_t position) const {
  return !pages_.empty() && reaches(pages_.rbegin()->first, pages_.rbegin()->second, position);
}

void position_set::load_page(std::uint64_t number, bytes_view row) {
  auto& loaded = pages_[number];
  std::ranges::copy(row_reader{row}.take(page_bytes), loaded.bits.begin());
  loaded.is_stored = true;
}

void position_set::save(const bytes& key, std::uint64_t floor, std::vector<row_change>& into) {
  const auto key_of = [&](std::uint64_t number) {
    auto out = key;
    append_u64(out, number);
    return out;
  };
  for (auto first = pages_.begin(); first != pages_.end() && !reaches(first->first, first->second, floor);) {
    if (first->second.is_stored)
      into.push_back({row_change::kind::erase, table::readers, key_of(first->first)});
    changed_.erase(first->first);
    first = pages_.erase(first);
  }
  for (const auto number : std::exchange(changed_, {})) {
    auto& changed = pages_.at(number);
    changed.is_stored = true;
    into.push_back({row_change::kind::put, table::readers, key_of(number), to_bytes(changed.bits)});
  }
}

} // namespace signet::gateway
