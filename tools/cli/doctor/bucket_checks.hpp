#pragma once
// The checks of signet doctor that contact a bucket.

#include "storage/s3/access.hpp"
#include "tools/cli/doctor/checks.hpp"

namespace signet {

/// Writes, reads, lists and deletes one small object below the prefix.
std::vector<finding> examine_bucket(const std::string& url, const storage::s3::variables& from);

} // namespace signet
