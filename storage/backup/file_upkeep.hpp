#pragma once
// Files in backups, and under `signet verify`.
//
//   part `files` = pieces { size u32 ‖ row of table files ‖ first block u32 ‖ blocks }, those of one file in order. A
//   file may begin again

#include "storage/backup/backup_archive.hpp"
#include "storage/file_bucket/file_source.hpp"
#include "storage/verification/verify.hpp"

namespace signet::storage {

class log_continuation;

/// The files that a store restored from the log up to `end` must hold.
std::vector<file_row> files_of_backup(const read_txn& txn, log_index end);
/// Returns those that could not be read.
result<std::vector<file_row>> pack_files(std::span<const file_row> rows, file_source& files,
                                         const std::function<status(bytes_view part)>& add);
/// Writes the files that the restored store names. A copy that is there already is read, and replaced from its damage
/// on. Returns the files of which there is no good copy afterwards. `later` may be null.
result<std::vector<file_row>> restore_files(const backup_reader& from, const log_continuation* later,
                                            const environment& restored, file_store& into);
/// The stored files of which there is no good copy.
std::vector<file_row> find_missing_files(const environment& store, file_store& files);
/// Reads every stored file, and adds to the report. It changes nothing.
status verify_files(const std::filesystem::path& data, const verify_options& options, verify_report& report);

} // namespace signet::storage
