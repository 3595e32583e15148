#pragma once
// The rows of the store that belong in a backup: idempotency keys with their replies, sessions, retained messages and
// the positions of readers. Queued deliveries, wills and unsent messages are left out, since a restore would repeat
// them.
//
//   rows = { table u8 ‖ key, sized ‖ value, sized }

#include "gateway/store/store.hpp"

namespace signet::gateway {

bytes gather_state(const storage::read_txn& txn);
/// Only for those of these accounts of which the store has no rows. locked: a gateway is running.
status restore_state(const std::filesystem::path& directory, bytes_view rows, const std::set<account_id>& accounts);

/// For the sessions of one account, or of all, after a restore. Their clients may still answer deliveries that the
/// store no longer knows, and such an answer must not find another delivery under its packet id.
void skip_packet_ids(storage::write_txn& txn, bytes_view account = {});

/// The account to which a row belongs. Zero: none.
account_id account_of_row(storage::table_ref where, bytes_view key);

} // namespace signet::gateway
