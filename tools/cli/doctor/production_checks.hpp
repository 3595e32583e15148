#pragma once
// What a cluster lacks for production. None of it keeps a node from running.

#include "tools/cli/doctor/bucket_checks.hpp"

namespace signet {

std::vector<finding> find_production_gaps(const bucket_user& node);

} // namespace signet
