#pragma once
// Files in backups, and under `signet verify`.
//
//   part `files` = pieces { size u32 ‖ row of table files ‖ first block u32 ‖ blocks }, those of one file in order

#include "storage/files/file_store.hpp"
#include "storage/upkeep/backup_archive.hpp"
#include "storage/upkeep/verify.hpp"

namespace signet::storage {

/// All that were announced up to `up_to` and are stored. Gives how many of them this node does not have whole.
result<std::uint64_t> pack_files(const environment& store, file_store& files, log_index up_to, const std::function<status(bytes_view part)>& add);
status unpack_files(const backup_reader& from, file_store& into);
/// Reads every stored file, and adds to the report. It changes nothing.
status verify_files(const std::filesystem::path& data, const verify_options& options, verify_report& report);

} // namespace signet::storage
