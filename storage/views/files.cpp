#include "storage/views/files.hpp"

#include "storage/views/applying.hpp"
#include "storage/views/attachments.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/file_bucket.hpp"
#include "storage/views/level.hpp"
#include "storage/views/quota.hpp"

namespace signet::storage {
namespace {

wall_ms end_of_wait(wall_ms now, std::uint32_t life_s) {
  return wall_ms{value(now) + 1 + std::uint64_t{life_s} * 1'000};
}

} // namespace

std::optional<file_row> find_file(const read_txn& txn, const digest& id) { return get<table::files>(txn, {id}); }

std::optional<file_row> find_file_for(const read_txn& txn, const digest& id, const permalink& who) {
  const auto row = find_file(txn, id);
  return row && row->stored && (row->name.owner == who || find_carrier(txn, {id}, who)) ? row : std::nullopt;
}

ec validate_file_change(const read_txn& txn, wall_ms now, const file_change& what) {
  const auto& owner = what.file.owner;
  const auto row = find_file(txn, what.file.id());
  if (what.what == file_change::kind::dropped)
    return !row || (value(row->until) != 0 && (row->until <= now || is_erased(txn, owner))) ? ec::ok
                                                                                            : ec::already_exists;
  // Stored data: logs below level 3.
  if (what.what == file_change::kind::lost && find_level(txn) < level_of_copies)
    return ec::malformed;
  if (what.what == file_change::kind::stored && row && !row->stored && read_file_bucket(txn).is_in_use)
    return ec::version_conflict;
  if (row || what.what != file_change::kind::announced)
    return row ? ec::ok : ec::not_found;
  allowance may{txn, owner, now};
  may.spend(what.file.size_bytes); // something must be left for the message that names it
  return may.is_banned() ? ec::banned : may.used_up().empty() || find_bot(txn, owner) ? ec::ok : ec::quota;
}

void delete_file(applying& at, const digest& id) {
  erase<table::files>(at.txn, {id});
  for (const auto& each : objects_of_file(at.txn, id))
    at.ended_file_keys.push_back(each.key);
}

ec change_file(applying& at, const file_change& what) {
  auto& txn = at.txn;
  const auto now = at.now;
  constexpr std::uint64_t counted_bytes_min = 4'096; // what the smallest takes on a disk
  if (const auto may = validate_file_change(txn, now, what); may != ec::ok)
    return may;
  const auto id = what.file.id();
  if (what.what == file_change::kind::dropped) {
    delete_file(at, id);
    return ec::ok;
  }
  const auto before = find_file(txn, id);
  if (!before)
    count_sent(txn, what.file.owner, now, {0, std::max(what.file.size_bytes, counted_bytes_min)});
  auto row = before.value_or(file_row{what.file, at.index});
  row.stored = what.what == file_change::kind::stored || (row.stored && what.what != file_change::kind::lost);
  if (!before || value(row.until) != 0)
    row.until = end_of_wait(now, what.life_s);
  put<table::files>(txn, {id}, row);
  // Nothing will replace the damaged object of a lost file, and it would keep the bucket in use.
  if (auto object = what.what == file_change::kind::lost ? find_file_object(txn, row) : std::nullopt;
      object && object->row.is == file_object_row::state::damaged) {
    object->row.is = file_object_row::state::obsolete;
    put<table::file_objects>(txn, object->key, object->row);
  }
  return ec::ok;
}

void mark_stored(write_txn& txn, wall_ms now, file_row file, std::uint32_t life_s) {
  file.stored = true;
  if (value(file.until) != 0)
    file.until = end_of_wait(now, life_s);
  put<table::files>(txn, {file.name.id()}, file);
}

} // namespace signet::storage
