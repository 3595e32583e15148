#pragma once
// What signet restore prints once the store is in place: warnings, a summary and the next steps.

#include "messages/envelope/key_folder.hpp"
#include "storage/backup/backup.hpp"
#include "storage/backup/erasure_list.hpp"
#include "tools/cli/output.hpp"

namespace signet::cli {

struct restore_flags {
  std::string data, file, node, passphrase_file, recovery_secret_file, config;
  std::optional<wall_ms> until;
  bool new_keys = false, clear = false, without_files = false;
  std::vector<std::string> heads, erasures;
};

struct completed_restore {
  std::string url;
  const storage::backup_manifest& manifest;
  std::string node;
  const key_folder& keys;
  public_key link_key;
  bool keeps_link_key = false, has_keys_in_backup = false;
  std::uint64_t signatures = 0;
  const storage::erasure_list& erased;
  const storage::restoration::loose_ends& left;
  std::size_t segments = 0;
  bool leaves_out_segments = false;
};

/// Returns the exit code.
int report_restore(const restore_flags& flags, const completed_restore& done, const common_flags& common);

} // namespace signet::cli
