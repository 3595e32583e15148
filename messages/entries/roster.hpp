#pragma once
// ROSTER: the people of a cluster, who may become one of them, and how much each may store. (A "member" in the code is
// a node.)
#include "messages/ids.hpp"

#include <array>

namespace signet {

/// Which newcomers are let in, beside those whom the operator has added by name.
enum class admission_rule : std::uint8_t { open, invitation, closed };
inline constexpr std::array<std::string_view, 3> admission_names{"open", "invitation", "closed"};
constexpr std::string_view name(admission_rule rule) { return admission_names.at(static_cast<std::size_t>(rule)); }

/// 0: not set here. Days are those of UTC.
struct quotas {
  static constexpr std::uint64_t unlimited = ~std::uint64_t{0};
  std::uint64_t messages_per_day = 0, bytes_per_day = 0;
  std::uint64_t inbox_bytes = 0; ///< of messages that no device has acknowledged
  bool operator==(const quotas&) const = default;
};
inline constexpr std::array<std::pair<std::string_view, std::uint64_t quotas::*>, 3> quota_fields{
    {{"messages_per_day", &quotas::messages_per_day},
     {"bytes_per_day", &quotas::bytes_per_day},
     {"inbox_bytes", &quotas::inbox_bytes}}};

/// RosterChanged of the schema, whose numbers these are.
struct roster_change {
  enum class kind : std::uint8_t { admission, invite, withdraw, add, ban, unban, quota };
  kind what{};
  std::string node{};
  permalink who{};
  admission_rule rule{};
  digest invitation{};
  wall_ms ends{};
  std::uint32_t uses = 0;
  quotas limits{};
};
inline constexpr std::array<std::string_view, 7> roster_change_names{"admission", "invite", "withdraw", "add",
                                                                     "ban",       "unban",  "quota"};
constexpr std::string_view name(roster_change::kind what) {
  return roster_change_names.at(static_cast<std::size_t>(what));
}

} // namespace signet
