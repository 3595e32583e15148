#pragma once
// Which messages of one lane a reader has processed, in bounded space. A restore of the cluster lets authors use
// numbers again, so a number alone proves nothing.

#include "messages/ids.hpp"

#include <map>
#include <vector>

namespace signet::client_core {

struct processed_lane {
  using mark = std::pair<std::uint64_t, wall_ms>; ///< the number of a message, and the time that its author gave it
  /// Stored data: homes up to 0.2.0 have no times. The time of the next new message replaces this one.
  static constexpr wall_ms time_unknown{UINT64_MAX};

  bool contains(const mark& place, const link& message) const;
  /// `fills_gap`: the numbers since the highest one were not for this reader.
  void add(const mark& place, const link& message, bool fills_gap);
  /// For a message that has arrived. If it is new and its number is not, that number stops counting as processed,
  /// because later messages would otherwise cover it. Returns whether that was so.
  bool reopen(const mark& place, const link& message);

  std::map<std::uint64_t, std::uint64_t> ranges; ///< first number → last number
  signet::link newest;                           ///< link of the highest
  /// The last messages are known by the first bytes of their links, oldest first.
  std::vector<std::pair<std::uint64_t, mark>> recent;
  /// An older one counts as processed only if it is within `ranges`, and one of these has at least its number and its
  /// time.
  std::vector<mark> dropped;
};

} // namespace signet::client_core
