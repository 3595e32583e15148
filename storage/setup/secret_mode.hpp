#pragma once
// Which modes a key file may have that the operator provides.

#include <filesystem>

namespace signet {

/// Its group may read it, as with Debian's ssl-cert and systemd's credentials. Below /run/secrets everybody may,
/// because container engines mount secrets there with the mode 0444.
inline bool is_secret_exposed(const std::filesystem::path& file, std::filesystem::perms mode) {
  using enum std::filesystem::perms;
  std::error_code ignored;
  const bool is_mounted = std::filesystem::canonical(file, ignored).string().starts_with("/run/secrets/");
  return (mode & (group_write | (is_mounted ? others_write : others_all))) != none;
}

} // namespace signet
