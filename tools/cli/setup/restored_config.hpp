#pragma once
// What signet restore --config does besides restoring the store.

#include "storage/setup/settings.hpp"
#include "tools/cli/backup/backup_source.hpp"
#include "tools/cli/backup/restore_output.hpp"

namespace signet::cli {

/// Writes cluster.conf from the recovery record, unless the file already describes this cluster, and the secrets that
/// it names.
result<node_settings> restore_config(const restore_flags& flags, const backup_source& from);
/// Waits until the restores of all nodes have put their link keys into each other's cluster.conf. The first node
/// collects them.
status exchange_link_keys(const std::string& file, const node_settings& settings, const backup_source& from,
                          const signing_key& link_key);

} // namespace signet::cli
