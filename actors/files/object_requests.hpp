#pragma once
// Versions of objects (docs/protocol.md, 19).

#include "actors/requests/client_request.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet {

void attend_to_object(const storage::read_txn& txn, const client_request& request);

} // namespace signet
