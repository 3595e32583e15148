#pragma once
// DATA/file-bucket.json: how the node reaches the bucket for files, for commands that read its directory without its
// configuration. It holds the name of the credentials file, and no secret.

#include "storage/s3/access.hpp"

#include <filesystem>

namespace signet::storage {

status write_access_note(const std::filesystem::path& data, const s3::access& how);
/// The variables of this process, overridden by the note if there is one.
s3::variables variables_for_files(const std::filesystem::path& data);

} // namespace signet::storage
