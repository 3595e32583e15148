#pragma once
// REDACTED RECORD: a log entry of which contents have gone. It is an entry of the same kind, to which apply does the
// same, and behind it stand its trailer:
//
//   hash 32 ‖ entry bytes u32 ‖ batch bytes u32 ‖ count u16 ‖ count u16 ‖ messages ‖ items ‖ zeros up to a word
//   message = leaf u16 ‖ size u32 ‖ link 32 ‖ by u64        item = place u16 ‖ by u64
//
//   of a message stay      cluster, author, recipient, n, previous link, end, id of its file, place of its version
//   of an identity version all but the profile; it counts as message 0
//   of a turn of a bot     who, which, why, how it ended, names and times of timers, whether anything was remembered
//   of mail and of a row   all but the content
//   of a security event    all but the address
//   of a file's object     all but the key; it counts as item 0
// Whatever goes first, the same parts leave the same entry.
#include "messages/envelope/batch.hpp"

#include <map>
#include <set>

namespace signet {

struct redacted_parts {
  std::set<std::uint16_t> leaves{};
  std::set<std::uint16_t> items{}; ///< turns with their mail and rows, or security events, by their place in the entry
  bool empty() const { return leaves.empty() && items.empty(); }
};

struct redaction_trailer {
  digest hash;                                          ///< of the record as it was written
  log_index by{};                                       ///< the newest entry that has taken something away
  std::uint32_t entry_bytes = 0, batch_bytes = 0;       ///< as it was written
  std::vector<gone_message> messages{};                 ///< rising
  std::map<std::uint16_t, log_index> leaves{}, items{}; ///< what has gone, and by which entry
};

/// Without what stands behind its one segment.
bytes_view bare_entry(bytes_view payload);
/// Nothing: it is not redacted.
std::optional<redaction_trailer> trailer_of(bytes_view payload);
void append(bytes& entry, const redaction_trailer& what);

/// Nothing: none of `parts` is there to go. `parts` grows by what cannot be kept without them.
std::optional<bytes> redact_entry(bytes_view aligned, const digest& hash, log_index by, redacted_parts& parts);
/// Without anything that can go. Parts that were still there after entry `as_of` name no entry: so it is the same
/// whatever goes later.
bytes fully_redacted(bytes_view payload, const digest& hash, log_index as_of);

} // namespace signet
