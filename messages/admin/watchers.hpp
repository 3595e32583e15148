#pragma once
// POST /watchers: who may read status and metrics over MQTT. A change is answered when it is applied.

#include "messages/admin/endpoint.hpp"

namespace signet::admin::watchers {

struct permission {
  std::string who{};
  nullable<std::uint64_t> ends_ms{}; ///< null if it was revoked
  std::uint64_t index{};
  SIGNET_JSON_FIELDS(who, ends_ms, index)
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
  SIGNET_JSON_FIELDS(who, days)
};

struct revoke_request {
  std::string who{};
  SIGNET_JSON_FIELDS(who)
};

inline constexpr std::string_view path = "/watchers";
inline constexpr endpoint<empty_object, std::vector<watcher>> list{path, "list"};
/// A newer grant replaces an older one.
inline constexpr endpoint<grant_request, permission> grant{path, "grant"};
inline constexpr endpoint<revoke_request, permission> revoke{path, "revoke"};

} // namespace signet::admin::watchers
