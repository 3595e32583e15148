#pragma once
// Files of `signet archive`, for the commands that read them.

#include "storage/backup/archive.hpp"
#include "tools/cli/commands.hpp"

namespace signet::cli {

/// The file itself, or those in a directory that is no data directory, oldest first. Empty: it is something else.
std::vector<std::filesystem::path> archives_in(const std::filesystem::path& place);

/// Exit codes are those of signet verify.
int verify_archives(const std::vector<std::filesystem::path>& files, storage::archive_reading how,
                    const common_flags& common);
status visit_archives(const std::vector<std::filesystem::path>& files,
                      const decltype(storage::archive_reading::visit)& visit, const common_flags& common);

} // namespace signet::cli
