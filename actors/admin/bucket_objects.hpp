#pragma once
// The requests of POST /files about objects that are left in the bucket for files.

#include "actors/admin/files_route.hpp"
#include "messages/admin/files.hpp"
#include "storage/files/census.hpp"

namespace signet {

/// `token` confirms the loss of the files that exist only in the bucket.
result<admin::files::census_answer> abandon_bucket(const running_node& at, const storage::file_census& census,
                                                   const std::string& token);
admin::files::file_cursor find_undeleted(const running_node& at, const admin::files::file_cursor& from);

} // namespace signet
