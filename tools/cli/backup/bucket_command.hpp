#pragma once

#include "storage/backup/archive.hpp"
#include "tools/cli/commands.hpp"

namespace signet::cli {

/// signet verify s3://…: the named backup or archive, or else the newest complete backup and all archives.
int verify_bucket(const std::string& url, storage::archive_reading how, const common_flags& common);

} // namespace signet::cli
