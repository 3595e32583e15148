#pragma once
// What lets contents go: Forgetting of the schema, whose numbers these are.
#include "messages/ids.hpp"

#include <array>

namespace signet {

/// Seconds; 0: for ever.
struct lives {
  std::uint32_t read = 0;   ///< of a message, from when all devices of its recipient have acknowledged it
  std::uint32_t unread = 0; ///< from when it was accepted, if they have not by then
  std::uint32_t events = 0, turns = 0, backups = 0;
  std::uint32_t records = 90 * 86'400; ///< of a log record that holds nothing that anybody needs
  bool operator==(const lives&) const = default;
};
inline constexpr std::array<std::pair<std::string_view, std::uint32_t lives::*>, 6> life_fields{
    {{"read", &lives::read},
     {"unread", &lives::unread},
     {"events", &lives::events},
     {"turns", &lives::turns},
     {"backups", &lives::backups},
     {"records", &lives::records}}};
/// The life of events when an operator has said "forever": with none, logins go with their records.
inline constexpr std::uint32_t said_for_ever = UINT32_MAX;

/// What a store held after the entry at `index`: storage/snapshot/digest.hpp.
struct beginning_mark {
  log_index index{}; ///< 0: the empty store
  digest rows{}, contents{};
  bool operator==(const beginning_mark&) const = default;
};

/// Types of objects: what a bot is given for a message that went before its turn; an author's plea to erase the message
/// that it replies to.
inline constexpr std::string_view gone_type = "signet.gone", erase_type = "signet.erase";

struct forgetting {
  enum class kind : std::uint8_t { rules, message, inbox, person, step, cut, beginning };
  kind what{};
  std::string node{};  ///< rules, person: at which the operator has said so
  permalink who{};     ///< message, inbox: who wants it. person: who is forgotten
  public_key device{}; ///< message, inbox: with which key he has logged in
  link message{};
  std::uint64_t place = 0; ///< message: its log index. inbox: the last position. step: how much it may do
  wall_ms until{};         ///< step: this time has surely come
  lives rules{};
  beginning_mark mark{}; ///< beginning: what all members have found. cut: the index about which they disagree
};
inline constexpr std::array<std::string_view, 7> forgetting_names{"rules", "message", "inbox",    "person",
                                                                  "step",  "cut",     "beginning"};
constexpr std::string_view name(forgetting::kind what) { return forgetting_names.at(static_cast<std::size_t>(what)); }

} // namespace signet
