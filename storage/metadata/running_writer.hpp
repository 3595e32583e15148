#pragma once
// For processes that read a data directory while its node may be running.

#include "storage/lmdb/environment.hpp"

namespace signet::storage {

bool is_node_running(const std::filesystem::path& data);

/// A running node acknowledges a message shortly before it applies it. This waits until it has applied what its log
/// holds now, or for two seconds, because a node without a quorum never applies the end of its log.
void await_acknowledged(const environment& store, const std::filesystem::path& data);

} // namespace signet::storage
