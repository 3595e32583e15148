#pragma once
// Packs a bot that is a directory into the archive that is deployed (docs/bots/sandbox.md).

#include "messages/bytes.hpp"
#include "messages/errors.hpp"

#include <filesystem>
#include <optional>

namespace signet::cli {

/// Errors: configuration (no entry point, or a file that cannot be packed), too_large, not_found, io.
result<bytes> pack_bot_directory(const std::filesystem::path& directory);

/// An archive that holds one JavaScript file under its own name, from which Node.js tells the kind of module.
bytes pack_javascript_file(bytes_view source, const std::string& file_name);

/// A text that changes whenever a file that would be packed is added, removed or modified. No file is read.
std::string bot_directory_fingerprint(const std::filesystem::path& directory);

/// In a TypeScript project, the newest source file if it is newer than everything that the compiler has written.
std::optional<std::filesystem::path> find_uncompiled_source(const std::filesystem::path& directory);

/// Refuses a script whose first line Linux cannot read because of how an editor has saved it.
status check_interpreter_line(const std::filesystem::path& file, std::string_view content);

} // namespace signet::cli
