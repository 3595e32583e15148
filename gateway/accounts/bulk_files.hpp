#pragma once
// Creates many secret files with two flushes in all, instead of two for each.

#include "messages/bytes.hpp"
#include "messages/errors.hpp"

#include <filesystem>

namespace signet::gateway {

struct new_file {
  std::filesystem::path path;
  bytes content;
};

/// All paths are below `root`. An existing file is kept. After a crash, each file is complete or absent.
status create_files(const std::filesystem::path& root, std::span<const new_file> files);

} // namespace signet::gateway
