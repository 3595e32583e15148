#pragma once

#include "storage/s3/access.hpp"
#include "storage/setup/settings.hpp"

namespace signet {

/// The variables of this process, overridden by the section [s3] of cluster.conf.
storage::s3::variables bucket_variables(const s3_settings& settings,
                                        storage::s3::variables out = storage::s3::process_variables());
/// Adds what is wrong with the sections [backup], [files] and [s3].
void check_bucket_settings(const node_settings& settings, std::vector<std::string>& problems);

} // namespace signet
