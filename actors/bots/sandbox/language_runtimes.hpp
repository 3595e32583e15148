#pragma once
// What interpreters and language runtimes need in order to start in the sandbox with default settings.

#include <cstdint>
#include <string>
#include <vector>

namespace signet {

/// Files and directories outside /usr that runtimes read, as far as they exist. None of them holds a secret.
std::vector<std::string> runtime_data_paths();

/// The environment of a bot, as NAME=VALUE. `directory` is the root of a directory bot, and empty for a single file.
std::vector<std::string> runtime_variables(std::uint64_t memory_mib, const std::string& directory);

} // namespace signet
