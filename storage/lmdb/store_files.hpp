#pragma once
// The two files of a store: how large a map they want, and how both are replaced while other processes open them.

#include "messages/descriptor.hpp"
#include "messages/errors.hpp"

#include <filesystem>

namespace signet::storage {

/// For whoever names no size: 64 GiB more than twice the data file. Builds for tests take SIGNET_MAP_BYTES in place of the 64 GiB.
std::uint64_t ample_map_bytes(const std::filesystem::path& directory);

/// While it is held, data file and table of readers belong together.
descriptor keep_files(const std::filesystem::path& directory);
/// Durable when it returns. locked: somebody keeps them, and nothing has happened. io.
status swap_files(const std::filesystem::path& from, const std::filesystem::path& directory);

} // namespace signet::storage
