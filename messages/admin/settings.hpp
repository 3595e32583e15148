#pragma once
// POST /settings: the settings of a running node.

#include "messages/admin/endpoint.hpp"

namespace signet::admin::settings {

struct entry {
  std::string key{};
  raw_json value{};
  std::string source{};
  SIGNET_JSON_FIELDS(key, value, source)
};

struct reloaded {
  std::vector<std::string> changed{}, need_restart{};
  SIGNET_JSON_FIELDS(changed, need_restart)
};

inline constexpr std::string_view path = "/settings";
inline constexpr endpoint<empty_object, std::vector<entry>> show{path, "show"};
inline constexpr endpoint<empty_object, reloaded> reload{path, "reload"};

} // namespace signet::admin::settings
