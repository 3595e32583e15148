#include "storage/backup/backup.hpp"

#include "storage/backup/bucket_claim.hpp"
#include "storage/backup/file_upkeep.hpp"
#include "storage/lmdb/data_file.hpp"
#include "storage/log/event_log.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/metadata/running_writer.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/snapshot/digest.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/files.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/read.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <fcntl.h>
#include <thread>

namespace signet::storage {
namespace {

namespace fs = std::filesystem;

/// Payloads of one part, which is read in one transaction and written with one sync.
constexpr std::size_t part_payload_bytes = 4U << 20;

/// A stopped node may hold the entry that names the next snapshot without having applied it. Replaying that entry needs
/// the snapshot as it was when its digest was computed.
snapshot_mark snapshot_until(const read_txn& txn, log_index end) {
  const auto round = read_pruning(txn);
  for (auto index = next(read_applied(txn).index); round.waits() && index <= end; index = next(index)) {
    const auto record = read_past(txn, index);
    if (const auto* said = std::get_if<retention_command>(&record.entry.what); said && said->mark.index == round.cut)
      return said->what == retention_command::kind::base_snapshot ? said->mark : read_snapshot_mark(txn);
  }
  return read_snapshot_mark(txn);
}

/// The node had agreed to it before it was asked to wait.
struct snapshot_advanced {};

/// Reads as many records after `behind` as fit. Advances `behind`, and raises `needed` to the newest entry that has
/// redacted any of them.
bytes read_part(const read_txn& txn, event_log::head& behind, log_index end, log_index& needed) {
  bytes out;
  const auto records = event_log::range(txn, next(behind.index), end, part_payload_bytes);
  if (records.empty())
    throw storage_failure(ec::corrupt, "log record " + to_string(next(behind.index)) + " is missing");
  if (records.front().record.previous != behind.hash)
    throw storage_failure(ec::corrupt, "log record " + to_string(next(behind.index)) +
                                           " does not contain the hash of the previous record");
  for (const auto& each : records) {
    append_to_log_part(out, each.record);
    needed = std::max(needed, redacted_by(each.record));
  }
  behind = {records.back().index, records.back().record.term, records.back().hash};
  return out;
}

/// A transaction for each part: a long reader would make the node's file grow.
class backup_run {
public:
  backup_run(const environment& store, const backup_options& options, log_index acknowledged)
      : store_{store}, options_{options}, stood_{read_snapshot_mark(store.read())}, needed_{acknowledged} {}

  result<backup_manifest> write() {
    if (auto begun = reach_the_end(); !begun)
      return std::unexpected(begun.error());
    const auto opened = open_sink(options_);
    if (!opened)
      return std::unexpected(opened.error());
    const auto& out = *opened;
    return write_snapshot(*out)
        .and_then([&] { return write_log(*out); })
        .and_then([&] { return options_.with_files ? write_files(*out) : status{}; })
        .and_then([&] {
          return options_.keys != nullptr ? out->add(backup_part_kind::keys, options_.keys->view()) : status{};
        })
        .and_then([&] { return out->finish(manifest_); })
        .transform([&] { return manifest_; });
  }

private:
  read_txn read() const {
    auto txn = store_.read();
    if (read_snapshot_mark(txn) != stood_)
      throw snapshot_advanced{};
    return txn;
  }

  /// Contents go meanwhile: it must hold the entries that say why.
  status reach_the_end() {
    const auto txn = read();
    auto now = begin_manifest(txn, options_);
    if (!now)
      return std::unexpected(now.error());
    if (value(manifest_.index) != 0 && now->base_snapshot != manifest_.base_snapshot)
      throw snapshot_advanced{};
    manifest_ = std::move(*now);
    manifest_.stated_scope = options_.scope();
    if (options_.with_files)
      files_ = files_of_backup(txn, manifest_.index);
    if (manifest_.index < needed_ || read_pruning(txn).base_snapshot.index < stood_.index || lacks_contents(txn))
      return fail(ec::overloaded,
                  "this node has not caught up with its cluster; wait, or take the backup on another one");
    return {};
  }

  status add(backup_sink& out, backup_part_kind kind, bytes_view part, log_index done) {
    const auto read_at = std::chrono::steady_clock::now();
    auto added = out.add(kind, part);
    // Waiting for a remote sink does not load the node, and needs no rest.
    const auto worked_until = options_.open_sink ? read_at : std::chrono::steady_clock::now();
    if (options_.progress)
      options_.progress(value(done), value(manifest_.index));
    if (is_node_running(options_.data))
      std::this_thread::sleep_for(worked_until - rested_);
    rested_ = std::chrono::steady_clock::now();
    return added;
  }

  status write_snapshot(backup_sink& out) {
    snapshot_mark found{manifest_.base_snapshot.index};
    if (value(found.index) == 0)
      return {};
    snapshot_chunk part;
    log_index done{};
    do {
      part = read_chunk(read(), found.index, part.next, part_payload_bytes);
      if (!add_to_digest(found, part.rows))
        break;
      each_chunk_row(part.rows, [&](const chunk_row& one) {
        if (one.where.slot != table::log::ref.slot)
          return false;
        done = decode_key<table::log>(one.what).index;
        needed_ = std::max(needed_, redacted_by(decode_value<table::log>(one.what)));
        return true;
      });
      if (auto added = add(out, backup_part_kind::rows, part.rows, done); !added)
        return added;
    } while (!part.next.empty());
    if (found != manifest_.base_snapshot)
      throw storage_failure(ec::corrupt, "the snapshot does not match its recorded digest");
    return reach_the_end();
  }

  /// Returns the files that could not be read.
  result<std::vector<file_row>> pack(backup_sink& out, file_source& files) {
    const auto add_part = [&](bytes_view part) { return add(out, backup_part_kind::files, part, manifest_.index); };
    if (!out.stores_files_separately())
      return pack_files(files_, files, add_part);
    // The sink numbers its objects, and the rank of a file's id would reveal the first bits of that id.
    std::ranges::sort(files_, {}, &file_row::since);
    std::vector<file_row> missing;
    for (const auto& row : files_) {
      const auto added = out.add_file(row.name.id(), [&] {
        return pack_files({&row, 1}, files, add_part).transform([&](const std::vector<file_row>& unread) {
          missing.insert(missing.end(), unread.begin(), unread.end());
          return unread.empty();
        });
      });
      if (!added)
        return std::unexpected(added.error());
      rested_ = std::chrono::steady_clock::now();
    }
    return missing;
  }

  /// If a missing file has been deleted meanwhile, the backup extends to the entry that deleted it. Otherwise the node
  /// gets time to fetch it.
  status write_files(backup_sink& out) {
    constexpr int rounds_max = 20;
    constexpr std::chrono::milliseconds fetch_time{500};
    file_source files{store_, options_.data, options_.encrypted_by};
    std::set<digest> packed;
    for (int round = 1;; ++round) {
      std::erase_if(files_, [&](const file_row& row) { return !packed.insert(row.name.id()).second; });
      const auto missing = pack(out, files);
      if (!missing)
        return std::unexpected(missing.error());
      manifest_.files_missing = missing->size();
      const bool is_last = missing->empty() || round == rounds_max || !is_node_running(options_.data);
      const bool may_come = options_.on_missing_files && options_.on_missing_files(*missing, files.bucket_problem());
      const auto is_deleted = [&](const file_row& row) { return !find_file(read(), row.name.id()); };
      if (is_last || (!may_come && std::ranges::none_of(*missing, is_deleted)))
        return {};
      std::this_thread::sleep_for(std::ranges::all_of(*missing, is_deleted) ? std::chrono::milliseconds{} : fetch_time);
      for (const auto& row : *missing)
        packed.erase(row.name.id());
      if (auto longer = reach_the_end().and_then([&] { return write_log(out); }); !longer)
        return longer;
    }
  }

  status write_log(backup_sink& out) {
    auto& behind = written_;
    if (const auto first =
            value(behind.index) == 0 ? event_log::find_linked(read(), manifest_.base_snapshot.index) : std::nullopt)
      behind = {first->index, first->record.term, first->hash};
    status good;
    while (good && behind.index < manifest_.index) {
      const auto part = read_part(read(), behind, next(manifest_.index), needed_);
      good = add(out, backup_part_kind::log, part, behind.index);
      if (behind.index == manifest_.index && behind.hash != manifest_.head)
        return fail(ec::corrupt, "log record " + to_string(behind.index) + " has changed while it was read");
      if (good && behind.index == manifest_.index && needed_ > behind.index)
        good = reach_the_end();
    }
    return good;
  }

  const environment& store_;
  const backup_options& options_;
  const snapshot_mark stood_;
  log_index needed_; // the backup fails unless it reaches this index
  backup_manifest manifest_;
  event_log::head written_;
  std::vector<file_row> files_; // that the log up to the manifest's index names
  std::chrono::steady_clock::time_point rested_ = std::chrono::steady_clock::now();
};

/// A sole voter applies an entry before it acknowledges it.
bool may_lack_acknowledged(const read_txn& txn) {
  const auto identity = find_identity(txn);
  const auto members = find_members(txn);
  return identity && members && raft::sole_voter_of(members->members) != identity->self;
}

/// An index that covers every acknowledged message. A stopped node cannot ask its cluster, so its whole log counts.
result<log_index> find_acknowledged(const environment& store, const backup_options& options) {
  if (!is_node_running(options.data))
    return event_log::find_head(store.read()).index;
  const bool must_ask = options.ask_commit_index && may_lack_acknowledged(store.read());
  return must_ask ? options.ask_commit_index() : log_index{};
}

result<backup_manifest> write_backup(const environment& store, const backup_options& options) {
  constexpr std::chrono::seconds catch_up_timeout{15};
  const auto acknowledged = find_acknowledged(store, options);
  if (!acknowledged)
    return std::unexpected(acknowledged.error());
  await_applied(store, options.data, *acknowledged, catch_up_timeout); // the run fails if the node is still behind
  for (;;) {
    try {
      return backup_run{store, options, *acknowledged}.write();
    } catch (const snapshot_advanced&) {
      continue;
    }
  }
}

} // namespace

result<std::unique_ptr<backup_sink>> open_sink(const backup_options& options) {
  if (options.open_sink)
    return options.open_sink();
  auto file = backup_writer::create(options.file, options.locked_with);
  if (!file)
    return std::unexpected(file.error());
  return std::make_unique<backup_writer>(std::move(*file));
}

result<backup_manifest> begin_manifest(const read_txn& txn, const backup_options& options) {
  const auto format = find_format(txn);
  if (format && format->min_reader > format_version)
    return fail(ec::wrong_format, options.data.string() + " was written by a newer version of signet");
  const auto whose = find_identity(txn);
  const auto members = find_members(txn);
  const auto applied = read_applied(txn);
  const bool is_running = is_node_running(options.data);
  const auto end = is_running ? applied.index : event_log::find_head(txn).index;
  const auto last = applied.index == log_index{} ? std::nullopt : event_log::find_linked(txn, end);
  if (!format || !whose || !members || !last)
    return fail(ec::not_found, options.data.string() + " contains no store that has ever been started");
  backup_manifest out;
  out.written_by = SIGNET_VERSION;
  out.store = *format;
  out.encrypted_store = options.encrypted_by != nullptr;
  out.cluster = whose->cluster;
  out.members = members->members;
  for (const auto& each : out.members)
    if (each.id == whose->self)
      out.node = each.address;
  out.time = options.time.value_or(system_clock().wall());
  // The cluster may have run for months without a stopped node. A restore computes the backup's age from this time.
  if (!is_running && may_lack_acknowledged(txn) && applied.last_time != wall_ms{})
    out.time = std::min(out.time, applied.last_time);
  out.index = end;
  out.head = last->hash;
  out.term = last->record.term;
  out.applied = applied.index;
  out.state_hash = applied.state_hash;
  out.base_snapshot = snapshot_until(txn, end);
  out.lineage = read_lineage(txn, out.cluster);
  out.retention = read_retention(txn).rules;
  if (const auto restore = find_newest_event(txn, security_kind::restore))
    out.restored = restore->event.time;
  return out;
}

result<backup_manifest> take_backup(const backup_options& options) {
  if (options.keys != nullptr && options.locked_with == nullptr)
    return fail(ec::configuration, "keys can only be included in an encrypted backup");
  if (auto whole = check_length_at_rest(options.data); !whole)
    return std::unexpected(whole.error());
  auto store = environment::open({.directory = options.data,
                                  .read_only = true,
                                  .encrypted_by = options.encrypted_by,
                                  .ignores_tail = options.ignores_tail},
                                 all_tables());
  if (!store)
    return std::unexpected(store.error());
  (*store)->hold_snapshot();
  try {
    return write_backup(**store, options);
  } catch (const storage_failure& failure) {
    return fail(failure.why(), failure.why().context + ". Next: stop the node, signet verify " + options.data.string());
  }
}

} // namespace signet::storage
