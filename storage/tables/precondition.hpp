#pragma once
// Checks for code that deletes data. They stay on in every build: a mistake must stop the node before its transaction
// commits.

#include "storage/lmdb/environment.hpp"

#include <string>
#include <string_view>

namespace signet::storage {

/// Throws storage_failure (internal) unless `holds`. `rule` is a sentence about the log record at `index`.
inline void require_before_deleting(bool holds, std::string_view rule, log_index index) {
  if (!holds)
    throw storage_failure(ec::internal, "a deletion was stopped at log index " + to_string(index) +
                                            ", because it breaks this rule: " + std::string{rule} +
                                            ". Keep the data directory, and run: signet verify DATA");
}

} // namespace signet::storage
