#pragma once
// What the gateway's store holds about the subjects of an account: copies of their requests, and stored replies.

#include "gateway/store/store.hpp"

#include <set>

namespace signet::gateway {

/// `owner`: the identity of the account.
std::set<permalink> find_stored_subjects(const storage::read_txn& txn, const account_id& account,
                                         const permalink& owner);
void erase_subject_copies(storage::write_txn& txn, const account_id& account, const permalink& owner,
                          const std::set<permalink>& subjects);

} // namespace signet::gateway
