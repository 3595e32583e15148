#pragma once
// What keyed actors add to the turns in the log: mail between them, and rows of their tables. And the settings of a
// bot.

#include "messages/ids.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace signet {

inline constexpr std::size_t actor_text_bytes_max =
    256; ///< of the name of an actor or a setting, and of the key of a row
inline constexpr std::size_t actor_content_bytes_max = 66 * 1024; ///< of one mail, row or setting

/// Under which its conversation stands. Of "user/PERMALINK" it is that permalink.
permalink id_of_actor(std::string_view name);
inline std::string actor_of_user(const permalink& user) { return "user/" + user.hex(); }

struct bot_memory {
  bool json = false;
  bytes data; ///< empty: nothing is remembered
  bool operator==(const bot_memory&) const = default;
};

struct mail_head {
  enum class kind : std::uint8_t { tell, call, answer, refusal };
  kind what = kind::tell;
  std::uint64_t call = 0; ///< number of the turn that has called
  wall_ms deadline{};
  permalink about{}; ///< the content goes with this person
  bool answers() const { return what >= kind::answer; }
  bool operator==(const mail_head&) const = default;
};
/// The answer to a client's request can skip the mailbox. Its turn then ends with the reply, if the client gets one.
enum class mail_route : std::uint8_t { mailbox, reply, none };
struct bot_mail {
  permalink bot;
  std::string actor;
  mail_head head;
  bytes content; ///< type ‖ 0 ‖ body; empty: gone
  mail_route route = mail_route::mailbox;
  bool operator==(const bot_mail&) const = default;
};
/// Where the log holds a mail.
struct mail_place {
  log_index index{};
  std::uint16_t item = 0;
  bool answers = false;
  auto operator<=>(const mail_place&) const = default;
};

struct bot_row_change {
  std::string key;
  permalink about;
  bot_memory value; ///< empty: the row is erased
  bool operator==(const bot_row_change&) const = default;
};
struct bot_rows_read {
  std::string from, before;
  std::uint32_t rows = 0;
  bool operator==(const bot_rows_read&) const = default;
};

/// Who gets a message that is addressed to_many.
struct bot_audience {
  std::uint32_t message = 0;     ///< of its turn
  std::vector<permalink> people; ///< rising
  bool operator==(const bot_audience&) const = default;
};

/// Each mail and each row of an entry is an item that can go by itself (redaction.hpp); they are counted on behind the
/// turns. Calls visit(item, turn, mail or row), and gives the number of all items.
std::size_t each_actor_part(auto& turns, const auto& visit) {
  auto item = turns.size();
  for (auto& turn : turns) {
    for (auto& mail : turn.mail)
      visit(static_cast<std::uint16_t>(item++), turn, mail);
    for (auto& row : turn.rows)
      visit(static_cast<std::uint16_t>(item++), turn, row);
  }
  return item;
}
std::size_t count_items(const auto& turns) {
  return each_actor_part(turns, [](const auto&...) {});
}
/// The messages of a turn without the replies that the node has appended.
std::uint32_t count_handler_messages(const auto& turn) {
  const auto replies = static_cast<std::uint32_t>(std::ranges::count(turn.mail, mail_route::reply, &bot_mail::route));
  return turn.messages - std::min(replies, turn.messages);
}
inline const permalink& person_of(const bot_mail& mail) { return mail.head.about; }
inline const permalink& person_of(const bot_row_change& row) { return row.about; }
inline void drop_contents(bot_mail& mail) { mail.content.clear(); }
inline void drop_contents(bot_row_change& row) { row.value = {false, bytes(row.value.data.empty() ? 0 : 1)}; }

/// A setting with this prefix, followed by NAME=PERMALINK, binds a client name.
inline constexpr std::string_view client_grant = "client ";

struct bot_setting {
  enum class kind : std::uint8_t { none, plain, secret };
  std::string name;
  kind what = kind::none;
  bytes value{};
};

} // namespace signet
