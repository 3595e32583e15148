#pragma once
// POST /watchers: who may read status and metrics over MQTT, and who may operate a bot. A change is answered when it is
// applied.

#include "messages/admin/endpoint.hpp"

namespace signet::admin::watchers {

struct permission {
  std::string who{};
  nullable<std::uint64_t> ends_ms{}; ///< null if it was revoked
  std::uint64_t index{};
  std::optional<std::string> bot{}, role{}; ///< of a grant for a bot
  SIGNET_JSON_FIELDS(who, ends_ms, index, bot, role)
};

struct watcher {
  field_group<permission> granted{};
  bool watches{};
  std::string node_key{};
  SIGNET_JSON_FIELDS(granted, watches, node_key)
};

struct grant_request {
  std::string who{};
  std::uint64_t days{};
  std::string bot{}, role{}; ///< both or neither
  SIGNET_JSON_FIELDS(who, days, bot, role)
};

struct revoke_request {
  std::string who{};
  std::string bot{}; ///< empty: all grants of this identity
  SIGNET_JSON_FIELDS(who, bot)
};

inline constexpr std::string_view read_role = "read", full_role = "full";

inline constexpr std::string_view path = "/watchers";
inline constexpr endpoint<empty_object, std::vector<watcher>> list{path, "list"};
/// A newer grant replaces an older one.
inline constexpr endpoint<grant_request, permission> grant{path, "grant"};
inline constexpr endpoint<revoke_request, permission> revoke{path, "revoke"};

} // namespace signet::admin::watchers
