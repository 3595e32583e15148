#pragma once
// The revocation that keeps the access rules of a replicated gateway: its removed accounts, and the passwords and rules
// of the others. Nodes cannot decrypt those rows, so a restore puts the newest ones in place of the restored ones.
//
//   subject   gateway ‖ (owner ‖ name ‖ part u16 ‖ value, sized)…

#include "storage/lmdb/environment.hpp"

namespace signet::storage {

/// One subject for each gateway.
std::vector<bytes> export_gateway_access(const read_txn& txn);
/// It changes whenever the export may have.
bytes gateway_access_mark(const read_txn& txn);
/// The next edit towards these rows. Nothing: they are in effect. Accounts that the store lacks are left out, because
/// their keys are lost.
std::optional<bytes> entry_for_gateway_access(const read_txn& txn, bytes_view subject);

} // namespace signet::storage
