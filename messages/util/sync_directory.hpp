#pragma once
#include "messages/errors.hpp"

#include <filesystem>

namespace signet {

/// Names that were made, changed or taken away in this directory are durable when it returns. Errors: io.
status sync_directory(const std::filesystem::path& directory);

} // namespace signet
