#pragma once
// Grants for bots, edits of actors, and subjects, from feature level 5 on.

#include "storage/tables/bot_rows.hpp"
#include "storage/tables/rows.hpp"
#include "storage/tables/stored_table.hpp"

namespace signet::storage {

/// identity 32 ‖ name of the bot
struct bot_grant_key {
  permalink who;
  std::string bot;
  bool operator==(const bot_grant_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<bot_grant_key> decode(bytes_view raw);
};

/// a watcher_row ‖ may change u8
struct bot_grant_row {
  watcher_row standing;
  bool may_change = false;
  bool operator==(const bot_grant_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<bot_grant_row> decode(bytes_view raw);
};

/// owner 32
struct subject_row {
  permalink owner;
  bool operator==(const subject_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<subject_row> decode(bytes_view raw);
};

namespace table {

/// Like `watchers`, for each bot. The bot need not be deployed. Written by watchGranted.
struct bot_grants {
  static constexpr stored_table ref{89, "bot_grants", table_scope::replicated, table_data::metadata};
  using key = bot_grant_key;
  using value = bot_grant_row;
};
/// Bot ‖ actor → the number of the newest turn that an operator has made. Written by botCommitted.
struct actor_edits {
  static constexpr stored_table ref{90, "actor_edits", table_scope::replicated, table_data::metadata};
  using key = bot_user_key;
  using value = counter_row;
};
/// The subjects that requests have named, until they are erased. Written by botCommitted.
struct subjects {
  static constexpr stored_table ref{91, "subjects", table_scope::replicated, table_data::metadata};
  using key = id_key<permalink>;
  using value = subject_row;
};
/// The releases that a rollback has left or passed over, until they run again. Written by botOrdered.
struct rolled_back_releases {
  static constexpr stored_table ref{92, "rolled_back_releases", table_scope::replicated, table_data::metadata};
  using key = bot_number_key;
  using value = empty_value;
};

} // namespace table
} // namespace signet::storage
