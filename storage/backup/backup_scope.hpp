#pragma once
// What a backup can restore besides the log. A backup may replace only those whose scope it covers.

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

namespace signet::storage {

struct backup_scope {
  bool files = false, keys = false, cluster_secret = false;
  bool operator==(const backup_scope&) const = default;

  bool covers(const backup_scope& other) const {
    return files >= other.files && keys >= other.keys && cluster_secret >= other.cluster_secret;
  }
  /// "log", followed by the names of the fields that are set.
  std::vector<std::string> names() const;
};
inline constexpr backup_scope whole_scope{true, true, true};

/// The field "scope" of a manifest.
/// Stored data: manifests up to 0.3.0 lack it.
std::optional<backup_scope> scope_in(const nlohmann::ordered_json& manifest);

/// Decides which expired backups can be deleted. Show it all backups, newest first.
class replacement_check {
public:
  /// Returns whether a newer backup covers this one.
  bool add(const backup_scope& scope, bool is_complete);

private:
  std::vector<backup_scope> newer_;
};

struct expired_backups {
  std::vector<std::string> deleted{};
  std::vector<std::string> kept{}; ///< no newer backup covers them
};

} // namespace signet::storage
