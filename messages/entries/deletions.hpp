#pragma once
// The log entries of feature level 3 with which deletion reaches copies and restored stores.

#include "messages/bytes.hpp"
#include "messages/ids.hpp"

#include <array>
#include <span>
#include <vector>

namespace signet {

/// Applying one of these entries may rewrite a log record for each of its elements.
inline constexpr std::size_t deletions_per_entry_max = 256;

/// A signed message of a person inside a message, mail or row that a bot has written.
struct message_copy {
  log_index index{};       ///< the entry that holds the copy
  std::uint16_t place = 0; ///< a leaf of its batch, or one of its items
  bool is_item = false;
  bool is_post = false; ///< that entry sends the message to many
  log_index original{};
  signet::link link{};
  permalink author{};
  wall_ms expires{};
};
struct found_copies {
  log_index searched_up_to{};
  std::vector<message_copy> copies{};
};

/// What a person or an operator has erased.
struct erasure {
  enum class kind : std::uint8_t { person, inbox, message };
  kind what{};
  permalink who{}; ///< person: who was erased. Otherwise who has erased
  link message{};
  std::uint64_t place = 0; ///< message: its log index. inbox: the last position
  wall_ms time{};
  /// inbox: it applies only if the inbox has received a message between this time and `time`. A log that has been
  /// restored lists one erasure for each period that the restores have left.
  wall_ms since{};
  bool operator==(const erasure&) const = default;
};
inline constexpr std::array<std::string_view, 3> erasure_names{"person", "inbox", "message"};

bytes copies_found_entry(const found_copies& what);
bytes erasures_restored_entry(std::span<const erasure> what);

} // namespace signet
