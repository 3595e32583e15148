#pragma once
// The data file is read through a map. When the disk cannot give a page of it (a bad sector, a file that somebody has cut
// short), there is no error code: the kernel sends SIGBUS. And LMDB follows page numbers and offsets without a doubt, so damaged
// ones lead it out of the map (SIGSEGV) or into one of its assertions.

#include <filesystem>

namespace signet::storage {

/// From now on such a fault ends the process with exit code 71 and one line on stderr that names the file, as every other
/// failure of the disk does, or begins it anew (damage.hpp); without this it would die by the signal. Nothing is lost that was
/// acknowledged and that the disk still has. For processes that read one store; call it once, before threads are started.
void exit_on_map_fault(const std::filesystem::path& data_directory);

/// While one lives, a SIGSEGV or abort of this thread is taken for a damaged page; any other one is a defect.
class reading_map {
public:
  reading_map();
  ~reading_map();
  reading_map(const reading_map&) = delete;
};

/// LMDB has found that its own pages contradict themselves.
[[noreturn]] void on_map_contradiction(const char* what);

} // namespace signet::storage
