#pragma once
// What lanes and inboxes keep of pruned messages: their last row, and a link where a message that is kept may follow.
// Between rows there are holes then.

#include "messages/envelope/batch.hpp"
#include "storage/tables/tables.hpp"
#include "storage/views/audiences.hpp"

namespace signet::storage {

/// For the batch of a record that has just been pruned. Returns how many lanes and readers it had.
std::size_t prune_runs(write_txn& txn, log_index index, const stored_batch& batch, const leaf_list& accepted,
                       const audiences& many);
/// Of a pruned position; all ones where no reader needs it.
link pruned_link(const read_txn& txn, const permalink& who, inbox_position position);

} // namespace signet::storage
