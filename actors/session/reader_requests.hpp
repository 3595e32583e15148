#pragma once
// What the sender of a private message asks (docs/protocol.md, 16.2).

#include "actors/requests/client_request.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet {

question::json show_readers(const storage::read_txn& txn, const question& asked);

} // namespace signet
