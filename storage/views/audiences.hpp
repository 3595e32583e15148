#pragma once
// MESSAGES TO MANY: a bot signs one, the log holds it once, and each inbox of its audience gets a position for it. It
// counts for no quota. Its contents are deleted once all of these inboxes have deleted it.

#include "messages/entries/entry_reader.hpp"
#include "storage/tables/tables.hpp"

#include <map>

namespace signet::storage {

/// By leaf. They point into `entry`.
using audiences = std::map<std::uint16_t, std::span<const permalink>>;
audiences audiences_of(const entry_content& entry);

/// Notes how many hold these accepted leaves, and gives those that each inbox is to get. Bots, the unknown and the
/// erased get none.
std::map<permalink, std::set<std::uint16_t>> share_out(write_txn& txn, log_index index, const audiences& all,
                                                       const leaf_list& accepted);
bool is_held_by_many(const read_txn& txn, log_index index, std::uint32_t leaf);
/// Once for each inbox, of any message. Whether nobody holds it any more.
bool release_holder(write_txn& txn, log_index index, std::uint16_t leaf);

} // namespace signet::storage
