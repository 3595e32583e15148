#pragma once
// What a replicated gateway writes to the log. storage/views/gateway_state.hpp has the rules.

#include "messages/bytes.hpp"
#include "messages/gateway_fence.hpp"
#include "messages/ids.hpp"

namespace signet {

/// A keyed hash that only the gateway can compute.
using gateway_row_name = id<struct gateway_row_tag, 16>;
/// Set in the first byte of the names of rows that say who may log in. A restore keeps the newest of those.
inline constexpr std::uint8_t gateway_access_flag = 0x80;
inline bool decides_access(const gateway_row_name& name) { return (name.raw[0] & gateway_access_flag) != 0; }

struct gateway_row {
  static constexpr std::size_t value_bytes_max = 24 << 10;

  permalink owner; ///< the account whose erasure deletes it, or zero
  gateway_row_name name;
  std::uint16_t part = 0; ///< of a value that is longer than the maximum
  log_index index{};      ///< of the entry that wrote it. An edit expects this one, and 0 stands for no row
  bytes value{};
};

struct gateway_update {
  enum class kind : std::uint8_t { claim, challenge, answer, release, save, edit };
  static constexpr std::size_t rows_max = 2'048, holder_bytes_max = 512;

  kind what = kind::save;
  public_key gateway{};
  std::uint64_t epoch = 0;    ///< that the writer expects; an edit has none
  std::uint64_t sequence = 0; ///< of a save; for a claim, the challenge that must still be open, or 0
  bool has_more = false;      ///< this save takes effect with the next one
  std::string holder{};       ///< of a claim
  std::vector<gateway_row> puts{}, erasures{};
};
bytes gateway_updated_entry(const gateway_update& what);

bytes batch_entry(bytes_view batch, gateway_fence fence);

} // namespace signet
