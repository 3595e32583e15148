#pragma once
// The two files of a store: how large a map they want, and how both are replaced while other processes open them.

#include "messages/errors.hpp"
#include "messages/util/descriptor.hpp"

#include <filesystem>

namespace signet::storage {

/// For whoever names no size: 64 GiB more than twice the data file. Builds for tests take SIGNET_MAP_BYTES in place of
/// the 64 GiB.
std::uint64_t ample_map_bytes(const std::filesystem::path& directory);

/// Where the data file of this directory is, or will be: data.mdb may be a symbolic link to another disk.
std::filesystem::path data_file_of(const std::filesystem::path& directory);
/// It is on the disk of the data file: DIRECTORY/tail, or TARGET.tail if data.mdb is a link to TARGET.
std::filesystem::path tail_file_of(const std::filesystem::path& directory);
/// Makes the directory `second`, for a store that is to replace that of `directory` or was replaced by it. Its data
/// file is on the same disk. io.
status make_store_directory(const std::filesystem::path& second, const std::filesystem::path& directory);
/// Removes such a directory with its data file.
void remove_store_directory(const std::filesystem::path& second);

/// While it is held, data file and table of readers belong together.
descriptor keep_files(const std::filesystem::path& directory);
/// Durable when it returns. locked: somebody keeps them, and nothing has happened. io.
/// The old data file stays under another name until shred_replaced() has overwritten it, because it holds the keys of
/// its rows.
status swap_files(const std::filesystem::path& from, const std::filesystem::path& directory);

/// Keeps this open data file from being overwritten until it is closed.
void hold_data_file(int file);
enum class shredding : std::uint8_t { done, goes_on, waits };
/// Overwrites and releases some MiB of the data files that swap_files() has replaced. waits: a process still reads
/// them, or the disk fails.
shredding shred_replaced(const std::filesystem::path& directory);
bool has_replaced_file(const std::filesystem::path& directory);

} // namespace signet::storage
