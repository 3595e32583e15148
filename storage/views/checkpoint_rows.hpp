#pragma once
// The rows in which a turn that acts outside of Signet records its inputs and results, from feature level 4 on.
//
//   key     checkpoint_prefix ‖ turn u64 ‖ sequence u32, in hexadecimal
//   value   time u64 ‖ seed 32 ‖ given up u8 ‖ pause u8 ‖ error ‖ (name ‖ result)…; each text has a u16 length
//
// They are rows of the actor, so erasure, retention, snapshots and backups treat them like a journal. Apply deletes
// them when the turn succeeds or its dead letter is dropped, and never reads their values.

#include "messages/entries/entries.hpp"

namespace signet::storage {

struct checkpoint_row {
  std::uint64_t turn = 0;
  std::uint32_t sequence = 0;
  wall_ms now{};
  digest seed{};
  bool is_given_up = false; ///< the dead-letter handler is running, because of `error`
  bool pause = false;
  std::string error{};
  std::vector<bot_outside_call> results{}; ///< each replaces an earlier one of the same name
};

/// The results are spread over as many rows as they need, and `what.sequence` is that of the first.
std::vector<bot_row_change> encode_checkpoint(const checkpoint_row& what, std::uint64_t owner, const permalink& about);
/// Nothing: the row is not a checkpoint, or it was redacted.
std::optional<checkpoint_row> decode_checkpoint(const bot_row_change& row);

} // namespace signet::storage
