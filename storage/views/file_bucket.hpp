#pragma once
// FILE BUCKET as the log knows it: whether files belong in a bucket, and every object that may exist there.
//
//   uploading ──▶ stored ──▶ damaged       Any of them can become garbage, and garbage never becomes anything else.
//                                          So an object may be deleted on the basis of any applied state.
//
// An object that could not be read is not garbage before another one replaces it, because the fault may be the
// reader's. A takeover leaves the older objects readable, but the fenced owner may still delete them, so they are
// replaced too. They are then kept for some days, because the previous owner needs them if the takeover was a mistake.

#include "storage/views/read.hpp"

namespace signet::storage {

inline constexpr std::uint64_t takeover_keep_days = 7;

struct file_object {
  file_object_key key;
  file_object_row row;
  digest secret{}; ///< zero: the key has been deleted
};

file_bucket_row read_file_bucket(const read_txn& txn);

/// The next rows in the order of their keys.
std::vector<file_object> read_file_objects(const read_txn& txn, const std::optional<file_object_key>& after,
                                           std::size_t max);
/// Oldest first, including garbage.
std::vector<file_object> objects_of_file(const read_txn& txn, const digest& file);
/// The stored or damaged object of this file. There is at most one.
std::optional<file_object> find_file_object(const read_txn& txn, const file_row& file);
/// Whether the file for which this object was written has been erased or has expired.
bool is_file_deleted(const read_txn& txn, const file_object_key& object);
bool is_garbage(const read_txn& txn, const file_object& object);
/// Whether takeover_keep_days have not yet passed, at `now`, since the prefix was last claimed.
bool keeps_older_epochs(const read_txn& txn, wall_ms now);

} // namespace signet::storage
