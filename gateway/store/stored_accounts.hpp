#pragma once
// Whose rows the store holds, so that removal and erasure also reach an account whose file is missing.
//
//   accounts   account → permalink ‖ name

#include "gateway/store/store.hpp"

namespace signet::gateway {

void put_account(storage::write_txn& txn, const account_config& account);
/// They have only an id, a name and a permalink.
std::vector<account_config_ptr> read_stored_accounts(const storage::read_txn& txn);

} // namespace signet::gateway
