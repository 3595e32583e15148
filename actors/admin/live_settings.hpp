#pragma once
// LIVE SETTINGS: those by which a running node goes, and how new ones reach it. A file with a mistake, or a certificate
// that cannot be used, changes nothing. Clients that are attached stay, under the limits with which they came.

#include "messages/admin/settings.hpp"
#include "storage/setup/settings.hpp"

#include <mutex>

namespace signet {

class client_listeners;
class peering;

std::vector<admin::settings::entry> setting_entries(const node_settings& settings);

/// Thread-safe.
class live_settings {
public:
  /// `file`: cluster.conf; empty: there is none. `peers` may be null.
  live_settings(node_settings settings, std::filesystem::path file, client_listeners& listeners, peering* peers);

  node_settings now() const;
  /// It changes when the node has read other certificate files.
  std::string certificate_version() const;
  const std::filesystem::path& file() const { return file_; }
  /// Says in the log what has come of it, too.
  result<admin::settings::reloaded> reload();
  /// Once a second: a node table that was changed, and a certificate that was renewed, need no reload.
  void follow_files();

private:
  result<node_settings> read() const;
  void apply_node_table(const node_settings& from);

  const std::filesystem::path file_;
  client_listeners& listeners_;
  peering* const peers_;
  mutable std::mutex mutex_;
  node_settings now_;
  std::string file_seen_, certificate_seen_, certificate_served_;
  bool is_certificate_pending_ = false; // it has changed, and is not served yet
};

} // namespace signet
