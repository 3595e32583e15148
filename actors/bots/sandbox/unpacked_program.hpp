#pragma once
// The read-only copy of a directory bot that its process runs in. Runtimes resolve the real path of every module, so
// the copy cannot be in the node's data directory, which the bot's user cannot enter. It is a private directory
// signet-bot-XXXXXX in a temporary file system instead.
//
// The owner holds a lock on the directory. A copy without a lock was left by a process that was killed, and the next
// unpacking in the same place removes it.

#include "actors/bots/sandbox/program_archive.hpp"
#include "messages/util/descriptor.hpp"

#include <filesystem>
#include <memory>

namespace signet {

class unpacked_program {
public:
  /// Null if `program`, a file of hold_program(), is not an archive. With `memory_only`, no file is written to a disk.
  /// Errors: malformed, disk_full, io.
  static result<std::unique_ptr<unpacked_program>> unpack(const std::string& bot, const descriptor& program,
                                                          bool memory_only);
  unpacked_program(std::filesystem::path path, descriptor locked);
  /// Removes the copy.
  ~unpacked_program();

  /// What the launcher expects as sandbox_program_fd.
  const descriptor& directory() const { return directory_; }

private:
  std::filesystem::path path_;
  descriptor directory_;
};

} // namespace signet
