#pragma once
// A bot that is a directory, as the one file that the log stores. The archive records no times, owners or order of
// creation, so equal directories give equal bytes and therefore the same program hash.
//
//   archive   the magic line, then the entries in ascending order of their paths
//   entry     kind (one character), path, NUL, size in decimal, NUL, content

#include "messages/bytes.hpp"
#include "messages/errors.hpp"

#include <map>
#include <string>

namespace signet {

inline constexpr std::string_view program_archive_magic = "signet bot directory 1\n";
inline constexpr std::size_t program_archive_entries_max = 20'000;
/// The file that holds the command line of the bot, with a NUL after each word.
inline constexpr const char* program_command_file = ".command";

struct archive_entry {
  enum class type : char { directory = 'd', file = 'f', executable = 'x', link = 'l' };
  type kind = type::file;
  std::string content{}; ///< for a link, the path of its target from the root of the archive

  bool operator==(const archive_entry&) const = default;
};

/// By relative path. A directory sorts before its contents.
using archive_entries = std::map<std::string, archive_entry>;

bool is_program_archive(bytes_view program);
bytes write_program_archive(const archive_entries& entries);

/// Guarantees that no path or link target leaves the root, and that the parent of every entry is a directory entry and
/// never a link. Errors: malformed.
result<archive_entries> read_program_archive(bytes_view program);

} // namespace signet
