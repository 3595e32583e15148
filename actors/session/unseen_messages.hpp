#pragma once
// Whether nobody can have read an erased message. A missing acknowledgement does not show that, because a client can
// lose its connection between a delivery and its acknowledgement.

#include "messages/entries/retention_command.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet {

/// True only if the log proves that the recipient has had no session since the message was accepted. It reads a bounded
/// number of records, and is false beyond them.
bool is_provably_unseen(const storage::read_txn& txn, const retention_command& erasure);

} // namespace signet
