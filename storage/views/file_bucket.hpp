#pragma once
// FILE BUCKET as the log knows it: whether files belong in a bucket, and every object that may exist there.
//
//   uploading ──▶ stored ──▶ damaged       Any of them can become garbage, and garbage never becomes anything else.
//                                          So an object may be deleted on the basis of any applied state.
//
// An object that could not be read is not garbage before another one replaces it, because the fault may be the
// reader's. A takeover leaves the older objects readable, but the fenced owner may still delete them, so they are
// replaced too.

#include "storage/views/read.hpp"

namespace signet::storage {

struct file_object {
  file_object_key key;
  file_object_row row;
};

file_bucket_row read_file_bucket(const read_txn& txn);

/// The next rows in the order of their keys.
std::vector<file_object> read_file_objects(const read_txn& txn, const std::optional<file_object_key>& after,
                                           std::size_t max);
/// Oldest first, including garbage.
std::vector<file_object> objects_of_file(const read_txn& txn, const digest& file);
/// The stored or damaged object of this file. There is at most one.
std::optional<file_object> find_file_object(const read_txn& txn, const file_row& file);
bool is_garbage(const read_txn& txn, const file_object& object);

} // namespace signet::storage
