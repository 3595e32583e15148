#include "storage/file_bucket/audit.hpp"

#include "storage/retention/redaction_plan.hpp"

#include <map>

namespace signet::storage {
namespace {

std::map<std::string, file_object> objects_named(const environment& store, const std::string& prefix) {
  constexpr std::size_t rows_at_once = 1'000;
  std::map<std::string, file_object> out;
  for (auto rows = read_file_objects(store.read(), {}, rows_at_once); !rows.empty();
       rows = read_file_objects(store.read(), rows.back().key, rows_at_once))
    for (const auto& each : rows)
      if (auto name = name_of(each); name.starts_with(prefix))
        out.emplace(std::move(name), each);
  return out;
}

bool looks_intact(std::span<const s3::listed_object> listed, const std::string& name, const file_object& object) {
  const auto first = std::ranges::lower_bound(listed, name, {}, &s3::listed_object::name);
  const auto last = std::ranges::upper_bound(listed, name, {}, &s3::listed_object::name);
  return first != last && std::all_of(first, last, [&](const s3::listed_object& each) {
           return !each.is_delete_marker && each.size_bytes == stored_bytes_of(object);
         });
}

/// Whether this log has announced the object, for a file that has been deleted since.
bool is_of_deleted_file(const read_txn& txn, const std::string& name, const object_origin& origin) {
  if (origin.begun == log_index{} || origin.begun > read_applied(txn).index)
    return false;
  const auto record = read_past(txn, origin.begun);
  const auto* change = std::get_if<file_bucket_change>(&record.entry.what);
  if (!change || change->what != file_bucket_change::kind::begun)
    return false;
  const file_object object{{change->file, origin.begun}, {0, origin.epoch, change->name}};
  return name_of(object) == name && is_file_deleted(txn, object.key);
}

/// The row of a deleted object stays until the log has recorded the deletion.
bool must_exist(const read_txn& txn, const file_object_key& key) {
  const auto row = get<table::file_objects>(txn, key);
  return row && row->is == file_object_row::state::stored && !is_file_deleted(txn, key);
}

status audit_shard(s3::client& bucket, const environment& store, std::uint64_t epoch, wall_ms now,
                   const std::string& prefix, std::span<const s3::unfinished_upload> uploads, bucket_audit& out) {
  const auto listed = bucket.list_versions(prefix);
  if (!listed)
    return std::unexpected(listed.error());
  // The rows are read after this index, so they include every object of this epoch that was begun up to it.
  const auto applied = read_applied(store.read()).index;
  const auto known = objects_named(store, prefix);
  const bool keeps_older = keeps_older_epochs(store.read(), now);
  const auto is_orphan = [&](const auto& each) {
    const auto origin = parse_object_name(each.name);
    if (!origin || origin->epoch > epoch || !each.name.starts_with(prefix) || known.contains(each.name))
      return false;
    return origin->epoch == epoch ? origin->begun <= applied
                                  : !keeps_older || is_of_deleted_file(store.read(), each.name, *origin);
  };
  std::ranges::copy_if(*listed, std::back_inserter(out.orphans), is_orphan);
  std::ranges::copy_if(uploads, std::back_inserter(out.orphaned_uploads), is_orphan);
  for (const auto& [name, object] : known) {
    if (object.row.is != file_object_row::state::stored || looks_intact(*listed, name, object))
      continue;
    const auto end = read_segments(bucket, object, segments_of(object) - 1, 1); // it may be newer than the listing
    if (!end && !is_object_damage(end.error()))
      return std::unexpected(end.error());
    if (!end && must_exist(store.read(), object.key))
      out.damaged.push_back(object);
  }
  return {};
}

} // namespace

result<bucket_audit> audit_bucket(s3::client& bucket, const environment& store, std::uint64_t epoch, wall_ms now) {
  const auto uploads = bucket.list_uploads(std::string{file_objects_directory});
  if (!uploads)
    return std::unexpected(uploads.error());
  bucket_audit out;
  // Only a sixteenth of the names is in memory at a time.
  for (const char digit : std::string_view{"0123456789abcdef"})
    if (auto done = audit_shard(bucket, store, epoch, now, std::string{file_objects_directory} + digit, *uploads, out);
        !done)
      return std::unexpected(done.error());
  return out;
}

status delete_orphans(s3::client& bucket, const bucket_audit& found) {
  for (const auto& each : found.orphans)
    if (auto removed = bucket.remove(each.name, each.version); !removed)
      return removed;
  for (const auto& each : found.orphaned_uploads)
    if (auto aborted = bucket.abort_upload(each); !aborted)
      return aborted;
  return {};
}

} // namespace signet::storage
