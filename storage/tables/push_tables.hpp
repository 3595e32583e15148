#pragma once
// The Web Push subscriptions of devices, from level 4 on.

#include "storage/tables/rows.hpp"
#include "storage/tables/stored_table.hpp"

namespace signet::storage {

/// index u64 ‖ expires u64 ‖ secret
struct push_row {
  log_index index{}; ///< of the entry that has set it
  wall_ms expires{};
  bytes secret{}; ///< empty on a node that has received the entry only after its redaction
  bool operator==(const push_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<push_row> decode(bytes_view raw);
};

namespace table {

/// By person and device. Written by pushChanged, and erased with the device or the person.
struct push_subscriptions {
  static constexpr stored_table ref{82, "push_subscriptions", table_scope::replicated, table_data::user_content};
  using key = cursor_key;
  using value = push_row;
};

} // namespace table

} // namespace signet::storage
