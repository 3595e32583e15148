#pragma once
// Retention and erasure commands. They mirror Forgetting in the schema and use its numbers.
#include "messages/ids.hpp"

#include <array>

namespace signet {

/// Seconds; 0: for ever.
struct retention_ttls {
  std::uint32_t read = 0;   ///< of a message, from when all devices of its recipient have acknowledged it
  std::uint32_t unread = 0; ///< from when it was accepted, if they have not by then
  std::uint32_t events = 0, turns = 0, backups = 0;
  std::uint32_t records = 90 * 86'400; ///< of a log record that holds nothing that anybody needs
  bool operator==(const retention_ttls&) const = default;
};
inline constexpr std::array<std::pair<std::string_view, std::uint32_t retention_ttls::*>, 6> ttl_fields{
    {{"read", &retention_ttls::read},
     {"unread", &retention_ttls::unread},
     {"events", &retention_ttls::events},
     {"turns", &retention_ttls::turns},
     {"backups", &retention_ttls::backups},
     {"records", &retention_ttls::records}}};
/// The TTL of events when an operator has set "forever". With no TTL, login events are pruned with their records.
inline constexpr std::uint32_t ttl_forever = UINT32_MAX;

/// What a store held after the entry at `index`: storage/snapshot/digest.hpp.
struct snapshot_mark {
  log_index index{}; ///< 0: the empty store
  digest rows{}, contents{};
  bool operator==(const snapshot_mark&) const = default;
};

/// Types of objects: what a bot is given for a message that went before its turn; an author's plea to erase the message
/// that it replies to.
inline constexpr std::string_view gone_type = "signet.gone", erase_type = "signet.erase";

struct retention_command {
  enum class kind : std::uint8_t { rules, message, inbox, person, step, cut, base_snapshot };
  kind what{};
  std::string node{};  ///< rules, person: at which the operator has said so
  permalink who{};     ///< message, inbox: who wants it. person: who is forgotten
  public_key device{}; ///< message, inbox: with which key he has logged in
  link message{};
  /// message: its log index. inbox: the last position. step: how much it may do. person: see names_subject
  std::uint64_t place = 0;
  wall_ms until{}; ///< step: this time has surely come
  retention_ttls rules{};
  snapshot_mark mark{}; ///< base_snapshot: the digest that all nodes computed. cut: the index they disagree on
  /// From level 5 on: `who` is the id of a subject, which no bot may have seen yet.
  bool names_subject() const { return what == kind::person && place == 1; }
};
inline retention_command erasure_of_subject(const permalink& subject) {
  return {.what = retention_command::kind::person, .who = subject, .place = 1};
}
inline constexpr std::array<std::string_view, 7> retention_command_names{"rules", "message", "inbox",    "person",
                                                                         "step",  "cut",     "beginning"};
constexpr std::string_view name(retention_command::kind what) {
  return retention_command_names.at(static_cast<std::size_t>(what));
}

} // namespace signet
