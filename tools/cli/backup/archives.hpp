#pragma once
// Files of `signet archive`, for the commands that read them.

#include "storage/backup/archive.hpp"
#include "storage/backup/bucket_reader.hpp"
#include "tools/cli/commands.hpp"

namespace signet::cli {

struct archive_source {
  std::string name, shown, absolute; ///< without its directory; as the user wrote it; for JSON
  /// The reader is unlocked.
  std::function<result<storage::backup_reader>()> open;
};
using archive_sources = std::vector<archive_source>;

/// The file itself, those in a directory that is no data directory, or those in a bucket, oldest first. Empty: it is a
/// local path of another kind.
result<archive_sources> find_archives(const std::string& place, const common_flags& common);
archive_sources archives_in(const storage::bucket_source& source, const std::vector<storage::bucket_entry>& entries,
                            const std::shared_ptr<const operator_key>& key);

/// Exit codes are those of signet verify.
int verify_archives(const archive_sources& files, storage::archive_reading how, const common_flags& common);
status visit_archives(const archive_sources& files, const decltype(storage::archive_reading::visit)& visit);

} // namespace signet::cli
