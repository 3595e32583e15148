#include "storage/setup/renamed_keys.hpp"

#include <algorithm>
#include <array>
#include <cctype>

namespace signet {
namespace {

struct renamed_key {
  std::string_view former, current;
};

constexpr std::array renamed_keys{
    renamed_key{"sessions.parked_s", "sessions.disconnected_ttl_s"},
    renamed_key{"sessions.parked_max", "sessions.disconnected_max"},
    renamed_key{"storage.unnamed_file_s", "storage.upload_ttl_s"},
    renamed_key{"storage.heal_every_s", "storage.repair_min_interval_s"},
    renamed_key{"storage.look_through_every_s", "storage.scrub_interval_s"},
};

std::string_view without_section(std::string_view path) { return path.substr(path.find('.') + 1); }

/// Whether the text between `begin` and `end` is the whole last part of a TOML key, which may be quoted.
bool is_assigned_name(std::string_view config, std::size_t begin, std::size_t end) {
  const auto before = static_cast<unsigned char>(begin == 0 ? '\n' : config[begin - 1]);
  const auto next = config.find_first_not_of("\"' \t", end);
  return std::isalnum(before) == 0 && before != '_' && before != '-' && next < config.size() && config[next] == '=';
}

} // namespace

std::string current_key_name(std::string_view path) {
  const auto* found = std::ranges::find(renamed_keys, path, &renamed_key::former);
  return std::string{found == renamed_keys.end() ? path : found->current};
}

std::string former_key_name(std::string_view path) {
  const auto* found = std::ranges::find(renamed_keys, path, &renamed_key::current);
  return std::string{found == renamed_keys.end() ? path : found->former};
}

std::string with_current_key_names(std::string config) {
  for (const auto& key : renamed_keys) {
    const auto former = without_section(key.former);
    for (auto at = config.find(former); at != std::string::npos; at = config.find(former, at + 1))
      if (is_assigned_name(config, at, at + former.size()))
        config.replace(at, former.size(), without_section(key.current));
  }
  return config;
}

} // namespace signet
