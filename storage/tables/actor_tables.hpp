#pragma once
// The tables of keyed actors, from level 2 on. In the conversation tables, an actor's key is id_of_actor(its name).

#include "storage/tables/bot_rows.hpp"
#include "storage/tables/rows.hpp"
#include "storage/tables/stored_table.hpp"

namespace signet::storage {

/// bot 32 ‖ index u64 ‖ item u16 ‖ answers u8
struct mail_key {
  permalink bot;
  mail_place place;
  bool operator==(const mail_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<mail_key> decode(bytes_view raw);
};

/// bot 32 ‖ actor 32 ‖ answers u8 ‖ index u64 ‖ item u16
struct mailbox_key {
  permalink bot, actor;
  bool answers = false;
  log_index index{};
  std::uint16_t item = 0;
  bool operator==(const mailbox_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<mailbox_key> decode(bytes_view raw);
};

/// bot 32 ‖ actor 32 ‖ key
struct actor_row_key {
  permalink bot, actor;
  std::string key;
  bool operator==(const actor_row_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<actor_row_key> decode(bytes_view raw);
};

/// person 32 ‖ bot 32 ‖ actor 32 ‖ key
struct about_key {
  permalink person;
  actor_row_key row;
  bool operator==(const about_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<about_key> decode(bytes_view raw);
};

/// bot 32 ‖ name
struct setting_key {
  permalink bot;
  std::string name;
  bool operator==(const setting_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<setting_key> decode(bytes_view raw);
};

/// to 32 ‖ from bot 32 ‖ from 32 ‖ kind u8 ‖ call u64 ‖ deadline u64 ‖ about 32 ‖ content
struct mail_row {
  permalink to, from_bot, from;
  mail_head head;
  bytes content;
  bool operator==(const mail_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<mail_row> decode(bytes_view raw);
};

/// source u64 ‖ about 32 ‖ json u8 ‖ value
struct actor_row {
  log_index source{}; ///< the entry that holds it
  permalink about;
  bot_memory value;
  bool operator==(const actor_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<actor_row> decode(bytes_view raw);
};

/// secret u8 ‖ value
struct setting_row {
  bool secret = false;
  bytes value;
  bool operator==(const setting_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<setting_row> decode(bytes_view raw);
};

/// inboxes u32
struct holders_row {
  std::uint32_t inboxes = 0;
  bool operator==(const holders_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<holders_row> decode(bytes_view raw);
};

namespace table {

/// Bot ‖ actor → its name, from its first mail on. This and the next four are written by botCommitted.
struct actors {
  static constexpr stored_table ref{56, "actors", table_scope::replicated, table_data::metadata};
  using key = bot_user_key;
  using value = raw_value;
};

/// Mail that waits, or stands as a dead letter, in the order in which it was sent.
struct mail {
  static constexpr stored_table ref{57, "mail", table_scope::replicated, table_data::user_content};
  using key = mail_key;
  using value = mail_row;
};

/// Mail that waits, by actor.
struct mailboxes {
  static constexpr stored_table ref{58, "mailboxes", table_scope::replicated, table_data::metadata};
  using key = mailbox_key;
  using value = empty_value;
};

/// The rows of all tables of all actors.
struct actor_rows {
  static constexpr stored_table ref{59, "actor_rows", table_scope::replicated, table_data::user_content};
  using key = actor_row_key;
  using value = actor_row;
};

/// Those of them that are about a person.
struct rows_about {
  static constexpr stored_table ref{60, "rows_about", table_scope::replicated, table_data::metadata};
  using key = about_key;
  using value = empty_value;
};

/// Written by botOrdered.
struct bot_settings {
  static constexpr stored_table ref{61, "bot_settings", table_scope::replicated, table_data::metadata};
  using key = setting_key;
  using value = setting_row;
};

/// Index ‖ leaf of a message to many → how many inboxes still hold it. Written by botCommitted and Forgetting.
struct holders {
  static constexpr stored_table ref{62, "holders", table_scope::replicated, table_data::metadata};
  using key = event_key;
  using value = holders_row;
};

} // namespace table

} // namespace signet::storage
