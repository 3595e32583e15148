#pragma once
// Account snapshots: one encrypted file for each person, which retention does not delete (docs/protocol.md, 20).

#include "messages/entries/entry_kinds.hpp"
#include "storage/views/read.hpp"

namespace signet::storage {

struct applying;

struct account_head {
  std::uint64_t revision = 0; ///< 0: the person has no snapshot
  digest file;
};
account_head read_account(const read_txn& txn, const permalink& who);

/// ok; banned; as judge_key(); not_found: the file is not stored, or belongs to somebody else; version_conflict:
/// another revision or another identity version is the current one.
ec validate_account(const read_txn& txn, const account_content& what);
/// Deletes the snapshot and its file.
void erase_account(applying& at, const permalink& who);

} // namespace signet::storage
