#pragma once
// READERS: the encryption keys of devices, and the identities whose keys changed recently.

#include "storage/views/read.hpp"

namespace signet::storage {

/// ok, also if it is already stored; as judge_key(); banned; bad_signature; version_conflict: another record has this
/// step or a higher one.
ec validate_reader_record(const read_txn& txn, const reader_record& what);
ec take_reader(write_txn& txn, log_index index, const reader_record& what);
/// The identity has changed at this entry, and has lost these devices.
void change_readers(write_txn& txn, log_index index, const permalink& who, std::span<const public_key> removed);
void forget_readers(write_txn& txn, log_index index, const permalink& who);

std::vector<reader_record> read_readers(const read_txn& txn, const permalink& who);
/// Hex prefixes of the permalinks whose keys changed after `since`. Returns nullopt if `since` is too old.
std::optional<std::set<std::string>> readers_changed(const read_txn& txn, log_index since);

} // namespace signet::storage
