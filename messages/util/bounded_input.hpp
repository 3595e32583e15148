#pragma once
// Reads a whole input up to a limit that the caller must state. Pipes and devices work like regular files.

#include "messages/bytes.hpp"
#include "messages/errors.hpp"

#include <filesystem>

namespace signet {

/// Reads until `into` is full or the input ends, and returns the number of bytes. `name` is for errors. io.
result<std::size_t> read_into(int from, const std::string& name, std::span<std::uint8_t> into);
/// too_large, with the limit. io.
result<bytes> read_to_end(int from, const std::string& name, std::size_t bytes_max);
/// Also not_found, and configuration for a directory.
result<bytes> read_file(const std::filesystem::path& file, std::size_t bytes_max);

/// For certificates and keys, which OpenSSL reads itself and without a limit. It reports a missing file itself.
status check_pem_file_size(const std::filesystem::path& file);

} // namespace signet
