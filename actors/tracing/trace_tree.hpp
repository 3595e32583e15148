#pragma once
// Arranges the turns of a trace as a tree, and marks the parts that are no longer in the log.

#include "messages/admin/invocations.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet {

/// With `shows`, a turn of any other bot is only a gap.
result<admin::invocations::trace_tree> build_trace_tree(const storage::read_txn& txn,
                                                        admin::invocations::trace_search found,
                                                        const std::function<bool(const permalink& bot)>& shows = {});

} // namespace signet
