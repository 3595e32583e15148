#include "storage/backup/segment_writer.hpp"

#include "messages/entries/entry_kinds.hpp"
#include "storage/backup/backup_catalog.hpp"
#include "storage/backup/file_upkeep.hpp"
#include "storage/backup/log_segment.hpp"
#include "storage/log/event_log.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/views/files.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/read.hpp"

#include <format>
#include <set>
#include <thread>

namespace signet::storage {
namespace {

constexpr std::size_t segment_part_bytes = 16 << 20;

class segment_run {
public:
  segment_run(const environment& store, const backup_target& to, const backup_options& how, data_key key,
              shipping_position from)
      : store_{store}, to_{to}, how_{how}, key_{std::move(key)}, done_{std::move(from)}, read_{done_.position.index} {}

  result<shipping_result> write() {
    for (bool is_complete = false; !is_complete;) {
      const auto can_end = read_log();
      if (!can_end)
        return std::unexpected(can_end.error());
      if (done_.needs_backup)
        return shipping_result{.needs_backup = true};
      if (read_ == done_.position.index)
        return done_;
      const auto sent = *can_end ? write_files() : write_full_part().transform([] { return false; });
      if (!sent)
        return std::unexpected(sent.error());
      is_complete = *sent;
    }
    return write_end().transform([&] {
      done_.position.index = read_;
      return done_;
    });
  }

private:
  /// The segment aims at the end that the log had when it began, so that it ends although the log keeps growing. It
  /// aims further only if it cannot end there.
  status choose_end(const read_txn& txn) {
    if (read_ < manifest_.index)
      return {};
    const auto applied = read_applied(txn);
    return begin_manifest(txn, how_).and_then([&](backup_manifest found) -> status {
      if (found.index != applied.index)
        return fail(ec::unavailable, "the node has stopped");
      manifest_ = std::move(found);
      manifest_.time = applied.last_time;
      return {};
    });
  }

  /// Reads until the part is full. Returns whether the segment can end here: no later entry has redacted a record.
  result<bool> read_log() {
    const auto txn = store_.read();
    const auto applied = read_applied(txn).index;
    if (const auto chosen = choose_end(txn); !chosen)
      return std::unexpected(chosen.error());
    for (const auto rows = txn.rows_so_far(); read_ < manifest_.index && records_.size() < segment_part_bytes;) {
      const auto record = event_log::find(txn, next(read_));
      if (!record && !is_pruned(txn, next(read_)))
        return fail(ec::corrupt, "log record " + to_string(next(read_)) + " is missing; run signet verify");
      done_.needs_backup = !record;
      if (!record)
        return false;
      last_redaction_ = std::max(last_redaction_, redacted_by(*record));
      if (last_redaction_ > applied)
        return fail(ec::overloaded, "this node has not caught up with its cluster");
      read_ = next(read_);
      append_to_log_part(records_, *record);
      note_entry(txn, record->type == 1 ? entry_kind_number(record->payload) : std::nullopt);
      txn.forget_rows(rows);
    }
    if (read_ < manifest_.index || last_redaction_ > read_ || (has_moved_snapshot_ && read_ < applied))
      return false;
    if (has_moved_snapshot_)
      deleted_hashes_ = export_deleted_hashes(txn);
    stored_files_.clear();
    for (const auto& id : files_)
      if (const auto row = find_file(txn, id); row && row->stored)
        stored_files_.push_back(*row);
    may_have_later_deletion_ = read_ < applied && stored_files_.size() < files_.size();
    return true;
  }

  status write_full_part() {
    if (records_.size() < segment_part_bytes)
      return {};
    return put({{backup_part_kind::log, records_}}, ".log").transform([&] { records_.clear(); });
  }

  void note_entry(const read_txn& txn, std::optional<std::uint16_t> kind) {
    const auto is = [&](entry_kind wanted) { return kind == static_cast<std::uint16_t>(wanted); };
    if (!is(entry_kind::file_changed) && !is(entry_kind::file_bucket_changed) && !is(entry_kind::forgetting))
      return;
    const auto record = read_past(txn, read_);
    if (const auto* file = std::get_if<file_change>(&record.entry.what))
      if (file->what == file_change::kind::stored)
        files_.insert(file->file.id());
    if (const auto* object = std::get_if<file_bucket_change>(&record.entry.what))
      if (object->what == file_bucket_change::kind::stored)
        files_.insert(object->file);
    if (const auto* command = std::get_if<retention_command>(&record.entry.what))
      has_moved_snapshot_ = has_moved_snapshot_ || command->what == retention_command::kind::base_snapshot;
  }

  /// Whether the segment can end here. If a file has been deleted meanwhile, the segment must include that entry, or
  /// its restore would lack the file. One that other nodes have stored first may still be on its way to this one.
  result<bool> write_files() {
    constexpr int attempts_max = 12;
    constexpr std::chrono::milliseconds pause{250};
    if (files_.empty())
      return true;
    file_source files{store_, how_.data, how_.encrypted_by};
    const auto add = [&](bytes_view part) { return put({{backup_part_kind::files, part}}, ".files"); };
    const auto missing = pack_files(stored_files_, files, add);
    if (!missing || (missing->empty() && !may_have_later_deletion_))
      return missing.transform([](const auto&) { return true; });
    const bool is_awaited = std::ranges::any_of(
        *missing, [&](const file_row& row) { return find_file(store_.read(), row.name.id()).has_value(); });
    if (++file_attempts_ == attempts_max) {
      done_.needs_backup = is_awaited;
      return true;
    }
    files_.clear();
    for (const auto& each : *missing)
      files_.insert(each.name.id());
    if (is_awaited)
      std::this_thread::sleep_for(pause);
    return false;
  }

  status write_end() {
    segment_parts parts{{backup_part_kind::log, records_}};
    if (deleted_hashes_.size() > backup_part_bytes_max)
      return fail(ec::too_large, "too many rows have changed since the snapshot; the next full backup ends this");
    if (!deleted_hashes_.empty())
      parts.emplace_back(backup_part_kind::rows, deleted_hashes_);
    return put(parts, std::format("-{}-{}.end", value(read_), value(manifest_.time)));
  }

  status put(const segment_parts& parts, const std::string& suffix) {
    if (prefix_.empty())
      prefix_ = new_segment_prefix(manifest_, done_.position.index, how_.time.value_or(system_clock().wall()));
    const auto object = encoder_.encode(manifest_, parts, key_, done_.position.lock);
    done_.uploaded_bytes += object.size();
    return to_.put(prefix_ + std::to_string(objects_++) + suffix, object);
  }

  const environment& store_;
  const backup_target& to_;
  const backup_options& how_;
  const data_key key_;
  shipping_result done_;
  log_index read_;
  backup_manifest manifest_; // of the end at which the segment aims
  log_index last_redaction_{};
  bytes records_; // that are not uploaded yet
  segment_encoder encoder_;
  std::set<digest> files_;               // that are not uploaded yet
  std::vector<file_row> stored_files_;   // those of them that the store had when the last part was read
  bool may_have_later_deletion_ = false; // one of the others may have been deleted behind the end
  int file_attempts_ = 0;
  bool has_moved_snapshot_ = false;
  bytes deleted_hashes_;
  std::string prefix_;
  std::uint64_t objects_ = 0;
};

/// The records between the last segment and a backup are uploaded too, so that the backup before it can still reach
/// the newest state. That is left out after a long interruption.
log_index choose_start(const read_txn& txn, const segment_chain& chain, const backup_manifest& backup) {
  constexpr std::uint64_t interruption_ms_max = 3'600'000;
  if (!chain.segments.empty())
    return chain.segments.back().last;
  const auto& before = chain.newest_before;
  const bool is_pruned_since =
      txn.at_or_after(table::pruned::ref, encode_key(index_key{next(before.last)})).has_value();
  return is_pruned_since || value(before.time) + interruption_ms_max < value(backup.time) ? backup.index : before.last;
}

/// The end of the newest backup of this history, or of the segments that continue it.
result<log_index> find_shipped_end(const std::string& location, const backup_target& to, const backup_options& how,
                                   const environment& store, const backup_manifest& own) {
  const auto found = find_backup(location, own.cluster, {.files = true}, how.locked_with);
  if (!found || !*found)
    return found.transform([](const auto&) { return log_index{}; });
  return open_backup(**found, how.locked_with).and_then([&](const backup_reader& backup) -> result<log_index> {
    if (backup.manifest().lineage != own.lineage)
      return log_index{};
    return find_segment_chain(to, backup.manifest()).transform([&](const segment_chain& chain) {
      return choose_start(store.read(), chain, backup.manifest());
    });
  });
}

/// A restore derives a key from the passphrase for each lock, so the lock changes only with the secret or the leader.
result<data_key> find_or_make_key(const operator_key& with, std::string& lock) {
  if (auto known = with.unlock(lock))
    return known;
  auto key = data_key::generate(system_random());
  return with.lock(key, system_random()).transform([&](std::string made) {
    lock = std::move(made);
    return std::move(key);
  });
}

} // namespace

result<shipping_result> ship_log(const std::string& location, const backup_target& to, const backup_options& how,
                                 shipping_position from) try {
  const auto store =
      environment::open({.directory = how.data, .read_only = true, .encrypted_by = how.encrypted_by}, all_tables());
  const auto own = store.and_then([&](const auto& opened) { return begin_manifest(opened->read(), how); });
  const auto start = own.and_then([&](const backup_manifest& node) {
    return value(from.index) != 0 ? result<log_index>{from.index} : find_shipped_end(location, to, how, **store, node);
  });
  if (!start || value(*start) == 0)
    return start.transform([](log_index) { return shipping_result{}; });
  from.index = *start;
  (*store)->hold_snapshot();
  return find_or_make_key(*how.locked_with, from.lock).and_then([&](data_key key) {
    return segment_run{**store, to, how, std::move(key), from}.write();
  });
} catch (const storage_failure& failure) {
  return std::unexpected(failure.why());
}

} // namespace signet::storage
