#include "clients/cpp/processed_lane.hpp"

#include "messages/bytes.hpp"

#include <algorithm>

namespace signet::client_core {
namespace {

constexpr std::size_t recent_links_max = 256;

std::uint64_t fingerprint_of(const link& message) { return read_u64(message.raw.data()); }

bool covers(const processed_lane::mark& one, const processed_lane::mark& other) {
  return one.first >= other.first && one.second >= other.second;
}

/// Each restore can leave one more mark, for a while.
void add_mark(std::vector<processed_lane::mark>& marks, const processed_lane::mark& added) {
  constexpr std::size_t marks_max = 16;
  if (std::ranges::any_of(marks, [&](const processed_lane::mark& each) { return covers(each, added); }))
    return;
  std::erase_if(marks, [&](const processed_lane::mark& each) { return covers(added, each); });
  if (marks.size() == marks_max)
    marks.erase(marks.begin());
  marks.push_back(added);
}

} // namespace

bool processed_lane::contains(const mark& place, const link& message) const {
  const auto n = place.first;
  const auto fingerprint = fingerprint_of(message);
  if (std::ranges::any_of(recent, [&](const auto& each) { return each.first == fingerprint; }))
    return true;
  if (std::ranges::none_of(dropped, [&](const mark& each) { return covers(each, place); }))
    return false;
  const auto behind = ranges.upper_bound(n);
  if (behind == ranges.begin() || std::prev(behind)->second < n)
    return false;
  // An author whose home was restored from a backup may have used a number again.
  return n != ranges.rbegin()->second || message == newest;
}

void processed_lane::add(const mark& place, const link& message, bool fills_gap) {
  if (contains(place, message))
    return;
  const auto n = place.first;
  for (auto& [number, time] : dropped)
    time = time == time_unknown ? place.second : time;
  recent.emplace_back(fingerprint_of(message), place);
  for (; recent.size() > recent_links_max; recent.erase(recent.begin()))
    add_mark(dropped, recent.front().second);
  if (ranges.empty() || n >= ranges.rbegin()->second)
    newest = message;
  if (fills_gap && !ranges.empty())
    ranges.rbegin()->second = std::max(ranges.rbegin()->second, n);
  auto at = ranges.upper_bound(n);
  if (at != ranges.begin() && std::prev(at)->second >= n - 1)
    --at;
  else
    at = ranges.emplace(n, n).first;
  at->second = std::max(at->second, n);
  if (const auto behind = std::next(at); behind != ranges.end() && behind->first == at->second + 1) {
    at->second = behind->second;
    ranges.erase(behind);
  }
}

bool processed_lane::reopen(const mark& place, const link& message) {
  const auto n = place.first;
  const auto behind = ranges.upper_bound(n);
  if (behind == ranges.begin() || std::prev(behind)->second < n || contains(place, message))
    return false;
  const auto [first, last] = *std::prev(behind);
  ranges.erase(first);
  if (first < n)
    ranges.emplace(first, n - 1);
  if (n < last)
    ranges.emplace(n + 1, last);
  return true;
}

} // namespace signet::client_core
