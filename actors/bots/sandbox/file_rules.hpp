#pragma once
// The Landlock rules of a bot. The ruleset handles every right and scope that the running kernel offers, including
// those that are newer than this code, and grants only reading and executing.

#include <array>
#include <string>

namespace signet {

/// The configuration of the resolver. A rule is bound to a file, so it does not cover a replacement of that file.
inline constexpr std::array name_files{"/etc/resolv.conf", "/etc/hosts", "/etc/nsswitch.conf"};

/// What a bot may access besides the system's libraries and public data. An empty path grants nothing.
struct file_grants {
  std::string own_directory; ///< it may list, read and execute these files
  std::string attachments;   ///< it may read these files, but not list them
  bool network = false;
};

/// Restricts the calling thread and the program that it executes. Returns false if the kernel has no Landlock.
[[nodiscard]] bool restrict_files(const file_grants& grants);

} // namespace signet
