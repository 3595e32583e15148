#include "storage/views/file_bucket.hpp"

#include "storage/views/applying.hpp"
#include "storage/views/files.hpp"

#include <nlohmann/json.hpp>

namespace signet::storage {
namespace {

constexpr std::string_view file_bucket_name = "file-bucket";
constexpr const char* claim_time_name = "file-bucket-claimed"; // time u64

using object_state = file_object_row::state;
using bucket_step = file_bucket_change::kind;

file_object with_secret(const read_txn& txn, const file_object_key& key, const file_object_row& row) {
  return {key, row, get<table::file_keys>(txn, key).value_or(file_key_row{}).secret};
}

void forget_object(applying& at, const file_object_key& key) {
  erase<table::file_objects>(at.txn, key);
  at.ended_file_keys.push_back(key);
}

ec set_bucket(applying& at, file_bucket_row bucket) {
  bucket.changed = at.index;
  put_named<table::state>(at.txn, file_bucket_name, bucket);
  return ec::ok;
}

ec move_files(applying& at, file_bucket_row bucket, const std::string& location) {
  if (!location.empty() && location != bucket.location)
    return at.txn.count(table::file_objects::ref) == 0 ? set_bucket(at, {.is_in_use = true, .location = location})
                                                       : ec::locked;
  const bool was_in_use = std::exchange(bucket.is_in_use, !location.empty());
  return was_in_use == bucket.is_in_use && value(bucket.changed) != 0 ? ec::ok : set_bucket(at, bucket);
}

ec claim_prefix(applying& at, file_bucket_row bucket, std::uint64_t epoch) {
  if (bucket.location.empty() || epoch <= bucket.epoch)
    return ec::version_conflict;
  bucket.epoch = epoch;
  bucket.claimed = at.index;
  bytes time;
  append_u64(time, value(at.now));
  put<table::state>(at.txn, {claim_time_name}, {time});
  return set_bucket(at, bucket);
}

/// One entry forgets a limited number of objects, and the last one also forgets the location.
ec abandon_location(applying& at, const file_bucket_row& bucket) {
  constexpr std::size_t forgotten_at_once = 2'000;
  const auto objects = read_file_objects(at.txn, {}, forgotten_at_once);
  if (bucket.is_in_use || !std::ranges::all_of(objects, [&](const auto& each) { return is_garbage(at.txn, each); }))
    return ec::locked;
  for (const auto& each : objects)
    forget_object(at, each.key);
  return objects.size() < forgotten_at_once ? set_bucket(at, {}) : ec::ok;
}

ec begin_object(applying& at, const file_bucket_row& bucket, const file_bucket_change& what) {
  const auto file = find_file(at.txn, what.file);
  if (!file)
    return ec::not_found;
  if (!bucket.is_in_use || bucket.epoch == 0)
    return ec::version_conflict;
  put<table::file_objects>(at.txn, {what.file, at.index}, {file->name.size_bytes, bucket.epoch, what.name});
  put<table::file_keys>(at.txn, {what.file, at.index}, {what.secret});
  return ec::ok;
}

ec set_object_state(write_txn& txn, file_object object, object_state to) {
  object.row.is = to;
  put<table::file_objects>(txn, object.key, object.row);
  return ec::ok;
}

ec complete_object(applying& at, const file_object& object, std::uint32_t life_s) {
  if (object.row.is != object_state::uploading)
    return ec::ok;
  for (const auto& each : objects_of_file(at.txn, object.key.file))
    set_object_state(at.txn, each, each.key == object.key ? object_state::stored : object_state::obsolete);
  if (const auto file = find_file(at.txn, object.key.file).value(); !file.stored)
    mark_stored(at.txn, at.now, file, life_s);
  return ec::ok;
}

ec change_object(applying& at, const file_bucket_change& what) {
  const file_object_key key{what.file, what.object};
  const auto row = get<table::file_objects>(at.txn, key);
  if (!row)
    return ec::not_found;
  const file_object object{key, *row};
  if (is_garbage(at.txn, object) != (what.what == bucket_step::deleted))
    return ec::version_conflict;
  const auto change_if = [&](bool is_allowed, object_state to) {
    return is_allowed ? set_object_state(at.txn, object, to) : ec::version_conflict;
  };
  switch (what.what) {
    case bucket_step::stored: return complete_object(at, object, what.life_s);
    case bucket_step::abandoned: return change_if(row->is == object_state::uploading, object_state::obsolete);
    case bucket_step::damaged: return change_if(row->is == object_state::stored, object_state::damaged);
    case bucket_step::released: return change_if(!read_file_bucket(at.txn).is_in_use, object_state::obsolete);
    default: forget_object(at, key); return ec::ok;
  }
}

ec change_file_bucket(applying& at, const file_bucket_change& what) {
  const auto bucket = read_file_bucket(at.txn);
  const bool is_current = what.setting == bucket.changed;
  switch (what.what) {
    case bucket_step::configured:
      return value(bucket.changed) == 0 ? move_files(at, bucket, what.location) : ec::already_exists;
    case bucket_step::moved: return move_files(at, bucket, what.location);
    case bucket_step::claimed: return is_current ? claim_prefix(at, bucket, what.epoch) : ec::version_conflict;
    case bucket_step::begun: return is_current ? begin_object(at, bucket, what) : ec::version_conflict;
    case bucket_step::released: return is_current ? change_object(at, what) : ec::version_conflict;
    case bucket_step::location_abandoned: return is_current ? abandon_location(at, bucket) : ec::version_conflict;
    default: return change_object(at, what);
  }
}

} // namespace

file_bucket_row read_file_bucket(const read_txn& txn) {
  return read_named<table::state, file_bucket_row>(txn, file_bucket_name);
}

std::vector<file_object> read_file_objects(const read_txn& txn, const std::optional<file_object_key>& after,
                                           std::size_t max) {
  std::vector<file_object> out;
  scan<table::file_objects>(txn, encode_key(after.value_or(file_object_key{})),
                            [&](const file_object_key& key, const file_object_row& row) {
                              if (key != after)
                                out.push_back(with_secret(txn, key, row));
                              return out.size() < max;
                            });
  return out;
}

std::vector<file_object> objects_of_file(const read_txn& txn, const digest& file) {
  std::vector<file_object> out;
  scan<table::file_objects>(txn, file.view(), [&](const file_object_key& key, const file_object_row& row) {
    if (key.file == file)
      out.push_back(with_secret(txn, key, row));
    return key.file == file;
  });
  return out;
}

std::optional<file_object> find_file_object(const read_txn& txn, const file_row& file) {
  if (txn.count(table::file_objects::ref) == 0)
    return std::nullopt;
  for (const auto& each : objects_of_file(txn, file.name.id()))
    if (each.key.begun > file.since && (each.row.is == object_state::stored || each.row.is == object_state::damaged))
      return each;
  return std::nullopt;
}

bool is_file_deleted(const read_txn& txn, const file_object_key& object) {
  const auto file = find_file(txn, object.file);
  return !file || file->since > object.begun;
}

bool is_garbage(const read_txn& txn, const file_object& object) {
  return is_file_deleted(txn, object.key) || object.row.is == object_state::obsolete ||
         (object.row.is == object_state::uploading && object.key.begun < read_file_bucket(txn).changed);
}

bool keeps_older_epochs(const read_txn& txn, wall_ms now) {
  constexpr std::uint64_t day_ms = 86'400'000;
  const auto claimed = get<table::state>(txn, {claim_time_name});
  return claimed && claimed->raw.size() == 8 &&
         value(now) < read_u64(claimed->raw.data()) + takeover_keep_days * day_ms;
}

void apply_file_bucket_changed(applying& at, const file_bucket_change& what, entry_result& out) {
  out.code = change_file_bucket(at, what);
}

void describe_file_bucket_changed(nlohmann::json& out, const file_bucket_change& what, const describe_context&) {
  constexpr std::array names{"configured", "moved",   "claimed",  "begun",   "stored",
                             "abandoned",  "damaged", "released", "deleted", "location_abandoned"};
  out["what"] = names.at(static_cast<std::size_t>(what.what));
  if (what.what == bucket_step::location_abandoned)
    return;
  if (what.what <= bucket_step::moved)
    out["location"] = what.location.empty() ? "local" : what.location;
  else if (what.what == bucket_step::claimed)
    out["epoch"] = what.epoch;
  else
    out["file"] = what.file.hex();
  if (what.what > bucket_step::begun)
    out["object"] = value(what.object);
}

} // namespace signet::storage
