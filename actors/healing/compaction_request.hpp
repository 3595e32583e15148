#pragma once
// A file in the data directory that tells the node to compact its store when it runs next.

#include "messages/errors.hpp"

#include <filesystem>
#include <fstream>

namespace signet {

inline std::filesystem::path compaction_request_path(const std::filesystem::path& data) {
  return data / "compaction-due";
}

/// Fails if the request cannot be written, for example on a full disk.
inline status request_compaction(const std::filesystem::path& data) {
  const auto request = compaction_request_path(data);
  if (!std::ofstream{request})
    return fail(ec::disk_full,
                "cannot create " + request.string() + "; check the free space and the permissions of that directory");
  return {};
}

} // namespace signet
