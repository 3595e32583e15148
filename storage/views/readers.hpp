#pragma once
// READERS: the reading keys of devices, and whose have changed of late.

#include "storage/views/read.hpp"

namespace signet::storage {

/// ok, also if it stands; as judge_key(); banned; bad_signature; version_conflict: another one has this step, or a
/// higher one.
ec judge_reader(const read_txn& txn, const reader_record& what);
ec take_reader(write_txn& txn, log_index index, const reader_record& what);
/// The identity has changed at this entry, and has lost these devices.
void change_readers(write_txn& txn, log_index index, const permalink& who, std::span<const public_key> removed);
void forget_readers(write_txn& txn, log_index index, const permalink& who);

std::vector<reader_record> read_readers(const read_txn& txn, const permalink& who);
/// Beginnings, in hex, of the permalinks that have changed behind `since`. Nothing: that is too long ago to say.
std::optional<std::set<std::string>> readers_changed(const read_txn& txn, log_index since);

} // namespace signet::storage
