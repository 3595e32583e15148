#pragma once
// A restore starts a new history of its cluster, while the old nodes may keep running. So the newest backup in a
// location is not always that of the cluster that is in use.

#include "storage/backup/backup_catalog.hpp"

namespace signet::storage {

/// configuration: an older backup in `location` may have writes that `newest` lacks, so the operator has to choose.
status check_newest_continues_history(const std::string& location, const backup_manifest& newest,
                                      const operator_key* with);

} // namespace signet::storage
