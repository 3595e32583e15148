#pragma once
// What remains of a row in a snapshot after its user content has been deleted.

#include "storage/lmdb/environment.hpp"

namespace signet::storage {

/// Nothing: the table is local or holds no user content, or the value does not decode.
std::optional<bytes> without_contents(table_ref where, bytes_view value);

} // namespace signet::storage
