#include "storage/file_bucket/placement.hpp"

#include "storage/metadata/rows.hpp"

namespace signet::storage {

bool is_claimed(const read_txn& txn, const file_bucket_row& bucket) {
  const auto restore = find_newest_event(txn, security_kind::restore);
  return bucket.claimed > find_restored(txn).value_or(log_index{}) && (!restore || bucket.claimed > restore->key.index);
}

bool is_safe_in_bucket(const read_txn& txn, const file_row& file) {
  const auto object = find_file_object(txn, file);
  if (!file.stored || !object || object->row.is != file_object_row::state::stored)
    return false;
  const auto bucket = read_file_bucket(txn);
  return bucket.is_in_use && object->row.epoch == bucket.epoch && is_claimed(txn, bucket);
}

bool is_due_for_deletion(const read_txn& txn, const file_object& object, wall_ms now) {
  if (!is_garbage(txn, object))
    return false;
  const auto bucket = read_file_bucket(txn);
  return is_file_deleted(txn, object.key) ||
         (is_claimed(txn, bucket) && (object.row.epoch >= bucket.epoch || !keeps_older_epochs(txn, now)));
}

bool needs_local_copy(const read_txn& txn, const file_row& file) {
  const auto object = find_file_object(txn, file);
  return !object || object->row.is != file_object_row::state::stored || !read_file_bucket(txn).is_in_use;
}

} // namespace signet::storage
