#pragma once
// The erasure list of a running or stopped node, with every erasure that was acknowledged before the call.

#include "storage/backup/erasure_list.hpp"

namespace signet::cli {

/// `after` and `earlier`: see storage::export_erasures. Throws storage_failure.
result<storage::erasure_list> export_current_erasures(const storage::environment& store, const std::string& data,
                                                      log_index after = {}, const storage::erasure_list& earlier = {});

} // namespace signet::cli
