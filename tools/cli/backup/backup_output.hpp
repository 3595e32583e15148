#pragma once
// What signet backup and signet restore both print.

#include "storage/backup/backup.hpp"
#include "tools/cli/output.hpp"

namespace signet::cli {

/// Null unless a person watches.
storage::backup_progress progress_on_terminal(const char* doing, const common_flags& common);
std::string head_text(const storage::backup_manifest& what);
nlohmann::json manifest_json(const storage::backup_manifest& what);
std::vector<std::string> ids_of(std::span<const storage::file_row> files);
/// On standard error, one line each, up to a limit.
void list_missing_files(std::span<const storage::file_row> files);

} // namespace signet::cli
