#pragma once
// For processes that read a data directory while its node may be running.

#include "messages/ids.hpp"
#include "storage/lmdb/environment.hpp"

#include <chrono>

namespace signet::storage {

bool is_node_running(const std::filesystem::path& data);

/// Waits until the node has applied the entry at `index`, or has stopped. False: the timeout came first.
bool await_applied(const environment& store, const std::filesystem::path& data, log_index index,
                   std::chrono::milliseconds timeout);

/// Other processes see the effects of a message only after the node's next flush, at most 250 ms later.
/// This waits until it has applied what its log
/// holds now. It returns false after two seconds, because a node without a quorum never applies the end of its log.
bool await_acknowledged(const environment& store, const std::filesystem::path& data);

} // namespace signet::storage
