#pragma once
// File names that other people have chosen.

#include <string>
#include <string_view>

namespace signet {

/// One name in a directory, whatever somebody has called it: no path, not hidden, no option, nothing that turns text
/// around.
std::string safe_file_name(std::string_view said);

} // namespace signet
