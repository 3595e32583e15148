#pragma once
// The names of the identity home, in memory, so that topics can be translated without reading files.

#include "gateway/accounts/settings.hpp"

#include <filesystem>
#include <mutex>

namespace signet::gateway {

/// Thread-safe.
class peer_names {
public:
  explicit peer_names(std::filesystem::path home) : home_{std::move(home)} {}
  /// Reads the home again if it has changed.
  void refresh();

  /// The account's own names take precedence. Errors: unknown_identity, and not_authorized if it is not allowed.
  result<permalink> find_recipient(const account_config& account, std::string_view peer);
  /// The permalink in hex if there is no name, or if the account uses that name for somebody else.
  std::string name_of(const account_config& account, const permalink& who) const;

private:
  std::optional<permalink> find(std::string_view name) const;

  const std::filesystem::path home_;
  std::mutex refreshing_;
  std::pair<std::filesystem::file_time_type, std::filesystem::file_time_type> changed_at_;
  bool is_complete_ = false;

  mutable std::mutex mutex_;
  std::map<std::string, permalink, std::less<>> by_name_;
  std::map<permalink, std::string> by_permalink_;
};

} // namespace signet::gateway
