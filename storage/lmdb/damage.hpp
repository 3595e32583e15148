#pragma once
// DAMAGE: what a process does that finds something else in its store than was written there.
//
// The problem: a row that fails its check, or a page that leads LMDB astray, may be met by any thread at any moment,
// also as a signal. Nothing of it may be handed out, and nobody may go on with what was read around it. The idea: who
// meets it leaves a line in DATA/damaged, and the process begins anew in place: the same process id, so it does not
// matter whether anybody would start it again. What to do about the store is decided at that start, when nobody reads
// it (actors/healing). A process that was not prepared for it ends with exit code 71, as after a disk that failed.

#include "storage/lmdb/environment.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace signet::storage {

/// Prepares this process: remembers how it was started. First thing in main, before the environment is changed or
/// threads run.
void remember_start(int argc, char** argv);
/// From now on damage to the store in this directory begins the process anew. Before threads are started; after
/// remember_start().
void rebuild_on_damage(const std::filesystem::path& data_directory);

/// Whether this is damage, and not a disk that is full or refuses to write.
bool is_damage(ec code);
/// To be called by whoever catches a storage_failure and ends the process for it. Any thread.
void note_damage(const storage_failure& why);
/// Whether leave_process() will begin this process anew.
bool begins_anew();
/// Ends this process: begins it anew if damage was noted, else with this exit code. Nothing is tidied up, no destructor
/// runs. Safe in a signal handler.
[[noreturn]] void leave_process(int code);
/// Begins this process anew without a note. Returns only if it was not prepared.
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
