#pragma once
// POST /roster: members, admission, invitations and quotas. A change is answered when it is applied.

#include "messages/admin/endpoint.hpp"
#include "messages/entries/roster.hpp"

namespace signet::admin::roster {

/// By the names in quota_fields; null means unlimited.
using quota_values = std::map<std::string, nullable<std::uint64_t>>;

struct invitation {
  std::uint64_t number{}, ends_ms{}, uses{}, used{};
  SIGNET_JSON_FIELDS(number, ends_ms, uses, used)
};

struct state {
  std::string admission{}, cluster{}, node_key{};
  quota_values quotas{};
  std::vector<std::string> listening{};
  std::vector<invitation> invitations{};
  std::optional<std::uint64_t> index{};               ///< after a change
  std::optional<std::uint64_t> number{}, ends_ms{};   ///< after a change to an invitation
  std::optional<std::vector<std::string>> gateways{}; ///< their keys; nodes before 0.4.0 do not say
  SIGNET_JSON_FIELDS(admission, cluster, node_key, quotas, listening, invitations, index, number, ends_ms, gateways)
};

struct member {
  std::string who{};
  bool banned{}, erased{}, erasing{};
  nullable<std::string> bot{};
  std::uint64_t sent_messages{}, sent_bytes{}, today_messages{}, today_bytes{};
  std::uint64_t inbox_messages{}, inbox_bytes{}, waiting_bytes{};
  nullable<quota_values> quotas{}; ///< null for a bot
  SIGNET_JSON_FIELDS(who, banned, erased, erasing, bot, sent_messages, sent_bytes, today_messages, today_bytes,
                     inbox_messages, inbox_bytes, waiting_bytes, quotas)
};

struct member_request {
  std::optional<std::string> who{};
  SIGNET_JSON_FIELDS(who)
};

struct list_request {
  std::optional<std::string> after{};
  SIGNET_JSON_FIELDS(after)
};

struct admission_request {
  std::string rule{}; ///< one of admission_names
  SIGNET_JSON_FIELDS(rule)
};

struct invite_request {
  std::string invitation{};              ///< the hash of the word
  std::optional<std::uint64_t> for_ms{}; ///< required
  std::optional<std::uint32_t> uses{};   ///< required
  SIGNET_JSON_FIELDS(invitation, for_ms, uses)
};

struct withdraw_request {
  std::uint64_t number{};
  SIGNET_JSON_FIELDS(number)
};

struct quota_request {
  std::optional<std::string> who{}; ///< without it, the quotas of everybody
  /// In the order of quota_fields. A quota without a value stays as it is.
  std::array<std::optional<std::uint64_t>, quota_fields.size()> limits{};

  template <class Visitor>
  void visit_json_fields(Visitor& visit) {
    visit("who", who);
    for (std::size_t i = 0; i < limits.size(); ++i)
      visit(quota_fields[i].first, limits[i]);
  }
};

struct gateway_request {
  std::string key{};
  SIGNET_JSON_FIELDS(key)
};

inline constexpr std::string_view path = "/roster";
inline constexpr endpoint<member_request, state> show{path, "show"};
/// At most 1,000 members in one answer.
inline constexpr endpoint<list_request, std::vector<member>> list{path, "list"};
inline constexpr endpoint<admission_request, state> admission{path, "admission"};
inline constexpr endpoint<invite_request, state> invite{path, "invite"};
inline constexpr endpoint<withdraw_request, state> withdraw{path, "withdraw"};
inline constexpr endpoint<member_request, state> add{path, "add"}, ban{path, "ban"}, unban{path, "unban"};
inline constexpr endpoint<quota_request, state> quota{path, "quota"};
inline constexpr endpoint<gateway_request, state> add_gateway{path, "add-gateway"},
    remove_gateway{path, "remove-gateway"};

} // namespace signet::admin::roster
