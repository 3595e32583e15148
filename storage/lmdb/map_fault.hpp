#pragma once
// The data file is read through a map. When the disk cannot give a page of it (a bad sector, a file that somebody has cut
// short), there is no error code: the kernel sends SIGBUS. And LMDB follows page numbers and offsets without a doubt, so damaged
// ones lead it past the end of the file or into one of its assertions. A crash at an address outside the map proves nothing about
// the store, and ends the process by its signal.

#include <filesystem>

namespace signet::storage {

/// From now on such a fault ends the process with exit code 71 and one line on stderr that names the file, as every other
/// failure of the disk does, or begins it anew (damage.hpp); without this it would die by the signal. Nothing is lost that was
/// acknowledged and that the disk still has. For processes that read one store; call it once, before threads are started.
void exit_on_map_fault(const std::filesystem::path& data_directory);

/// While one lives, a crash of this thread outside the map also prints how to tell a bug from damage.
class reading_map {
public:
  reading_map();
  ~reading_map();
  reading_map(const reading_map&) = delete;
};

/// While one lives, this thread writes to a store that is known to be damaged, and any crash counts as a failed repair.
class repairing_store {
public:
  repairing_store();
  ~repairing_store();
  repairing_store(const repairing_store&) = delete;
};

/// LMDB has found that its own pages contradict themselves.
[[noreturn]] void on_map_contradiction(const char* what);

} // namespace signet::storage
