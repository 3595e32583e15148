#pragma once
// DAMAGE: how a process reacts to corruption in its store.
//
// Any thread may hit a row that fails its check or a corrupt LMDB page at any time, possibly as a signal. Neither that
// data nor data read near it may be used. The thread appends a line to DATA/damaged, and the process restarts in place
// with the same process id, so no supervisor is needed. The repair is chosen during that start, while the store has no
// readers (actors/healing). A process that has not enabled this exits with code 71, as after a disk failure.

#include "storage/lmdb/environment.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace signet::storage {

/// Prepares this process: remembers how it was started. First thing in main, before the environment is changed or
/// threads run.
void remember_start(int argc, char** argv);
/// Makes damage to the store in this directory restart the process. Call after remember_start() and before any thread
/// is started.
void rebuild_on_damage(const std::filesystem::path& data_directory);

/// Whether this is damage, and not a disk that is full or refuses to write.
bool is_damage(ec code);
/// To be called by whoever catches a storage_failure and ends the process for it. Any thread.
void note_damage(const storage_failure& why);
/// Whether leave_process() will restart this process.
bool will_restart();
/// Restarts this process if damage was recorded, and otherwise exits with `code`. Runs no cleanup and no destructors.
/// Safe in a signal handler.
[[noreturn]] void leave_process(int code);
/// Restarts this process without recording damage. Returns only if restarting was not enabled.
void rebuild_store();
/// leave_process() from a signal handler, or from inside LMDB: `what` was met. Allocates nothing.
[[noreturn]] void leave_damaged(const char* what, int code);

struct damage_note {
  std::uint64_t time_s = 0; ///< since 1970
  std::string what;
};
/// What was noted since the store was whole, newest last; of very many the newest.
std::vector<damage_note> find_damage(const std::filesystem::path& data_directory);
void forget_damage(const std::filesystem::path& data_directory);

} // namespace signet::storage
