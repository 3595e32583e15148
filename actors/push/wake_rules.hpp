#pragma once
// Which messages wake a device (docs/protocol.md, 23).

#include "storage/views/read.hpp"

#include <set>

namespace signet {

/// Adds the people in whose inboxes this record may have put a message. Returns the size of the record.
std::size_t add_recipients(const storage::read_txn& txn, log_index index, std::set<permalink>& out);
/// Whether a message after position `after`, up to `last`, is worth a notification.
bool has_waking_message(const storage::read_txn& txn, const permalink& who, inbox_position after, inbox_position last);

} // namespace signet
