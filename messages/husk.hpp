#pragma once
// HUSK: a log entry of which contents have gone. It is an entry of the same kind, to which apply does the same, and behind it stand its remains:
//
//   hash 32 ‖ by u64 ‖ entry bytes u32 ‖ batch bytes u32 ‖ count u16 ‖ count u16 ‖ messages ‖ items u16 each ‖ zeros up to a word
//   message = leaf u16 ‖ size u32 ‖ link 32
//
//   of a message stay      cluster, author, recipient, n, previous link, end
//   of an identity version all but the profile; it counts as message 0
//   of a turn of a bot     who, which, why, how it ended, names and times of timers, whether anything was remembered
//   of a security event    all but the address
// Whatever goes first, the same parts leave the same entry.
#include "messages/envelope/batch.hpp"

#include <set>

namespace signet {

struct husk_parts {
  std::set<std::uint16_t> leaves{};
  std::set<std::uint16_t> items{};  ///< turns, or security events, by their place in the entry
  bool empty() const { return leaves.empty() && items.empty(); }
};

struct remains {
  digest hash;     ///< of the record as it was written
  log_index by{};  ///< the newest entry that has taken something away
  std::uint32_t entry_bytes = 0, batch_bytes = 0;  ///< as it was written
  std::vector<gone_message> messages{};            ///< rising
  std::set<std::uint16_t> items{};
};

/// Without what stands behind its one segment.
bytes_view bare_entry(bytes_view payload);
/// Nothing: it is no husk.
std::optional<remains> remains_of(bytes_view payload);
void append(bytes& entry, const remains& what);

/// Nothing: none of `parts` is there to go. `parts` grows by what cannot be kept without them.
std::optional<bytes> make_husk(bytes_view aligned, const digest& hash, log_index by, husk_parts& parts);

} // namespace signet
