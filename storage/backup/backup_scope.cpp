#include "storage/backup/backup_scope.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

namespace signet::storage {

std::vector<std::string> backup_scope::names() const {
  std::vector<std::string> out{"log"};
  for (const auto& [is_set, name] : {std::pair{files, "files"}, {keys, "keys"}, {cluster_secret, "cluster_secret"}})
    if (is_set)
      out.emplace_back(name);
  return out;
}

std::optional<backup_scope> scope_in(const nlohmann::ordered_json& manifest) {
  const auto names = manifest.find("scope");
  if (names == manifest.end() || !names->is_array())
    return std::nullopt;
  const auto has = [&](const char* name) { return std::find(names->begin(), names->end(), name) != names->end(); };
  return backup_scope{has("files"), has("keys"), has("cluster_secret")};
}

bool replacement_check::add(const backup_scope& scope, bool is_complete) {
  const bool is_covered = std::ranges::any_of(newer_, [&](const backup_scope& each) { return each.covers(scope); });
  if (is_complete && !is_covered)
    newer_.push_back(scope);
  return is_covered;
}

} // namespace signet::storage
