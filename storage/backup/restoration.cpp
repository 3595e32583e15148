// A store from a backup: the second half of backup.hpp.
#include "messages/util/sync_directory.hpp"
#include "storage/views/pruned.hpp"
#include "storage/lmdb/store_files.hpp"
#include "storage/log/entry_proofs.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/backup/backup.hpp"
#include "storage/backup/file_upkeep.hpp"
#include "storage/backup/log_continuation.hpp"
#include "storage/verification/log_replay.hpp"
#include "storage/backup/restore_note.hpp"
#include "storage/views/read.hpp"

#include <algorithm>
#include <cstring>
#include <fcntl.h>
#include <sys/file.h>

namespace signet::storage {
namespace {

namespace fs = std::filesystem;

std::string node_names(const raft::configuration& members) {
  std::string out;
  for (const auto& each : members)
    out += (out.empty() ? "" : ", ") + each.address;
  return out;
}

fs::path restoring_in(const fs::path& data) { return data / "restoring"; }

status check_empty(const fs::path& data) {
  std::error_code failed;
  for (fs::directory_iterator each{data, failed}, end; !failed && each != end; each.increment(failed))
    if (each->path().filename() != "keys" && each->path().filename() != "files" && each->path() != restoring_in(data) &&
        each->path().filename() != restore_note_name)
      return fail(ec::already_exists, data.string() + " is not empty: it holds " + each->path().filename().string() +
                                        ". Choose another directory; a restore never overwrites existing files");
  return failed ? fail(ec::io, "read " + data.string() + ": " + failed.message()) : status{};
}

/// Of the backup's members, whose store this shall be.
result<std::string> choose_member(const raft::configuration& members, const std::string& node) {
  const bool known = std::any_of(members.begin(), members.end(), [&](const auto& each) { return each.address == node; });
  if (known)
    return node;
  if (!node.empty())
    return fail(ec::configuration, "node " + node + " is not in this backup's cluster; its nodes are: " + node_names(members) +
                                     ". If it joined after the backup, restore those nodes, and then add it again (docs/operate/restore.md)");
  if (members.size() == 1)
    return members.front().address;
  return fail(ec::configuration,
              "this backup is of a cluster of several nodes: " + node_names(members) +
                ". If a majority of the voters survives, do not restore a lost node; run: signet recover --config FILE --name NODE. "
                "Otherwise stop every node, restore the same backup for each with --name NODE, and then start them (docs/operate/restore.md)");
}

} // namespace

result<restoration> restoration::begin(const backup_reader& from, restore_options options) {
  if (from.manifest().size_bytes(backup_part_kind::tree) > 0)
    return fail(ec::configuration, "this file was written by signet archive and cannot be restored; specify a file written by signet "
                                   "backup");
  auto node = choose_member((options.later ? options.later->end() : from.manifest()).members, options.node);
  if (!node)
    return std::unexpected(node.error());
  options.node = std::move(*node);
  restoration out{from, std::move(options)};
  const auto& data = out.options_.data;
  descriptor lock{::open(data.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (!lock)
    return fail(ec::io, "open " + data.string() + ": " + std::strerror(errno));
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return fail(ec::locked, "another restore is running in " + data.string());
  if (auto empty = check_empty(data); !empty)
    return std::unexpected(empty.error());
  std::error_code failed;
  const auto free_bytes = fs::space(data, failed).available;
  const auto needed = from.manifest().size_bytes(backup_part_kind::log) + from.manifest().size_bytes(backup_part_kind::rows);
  if (!failed && free_bytes < needed)
    return fail(ec::disk_full, data.string() + " has " + std::to_string(free_bytes >> 20) + " MiB free, and the log alone needs " +
                                 std::to_string((needed >> 20) + 1));
  out.lock_ = std::move(lock);
  return out;
}

const backup_manifest& restoration::end() const { return options_.later ? options_.later->end() : from_->manifest(); }

restoration::restoration(restoration&& other) noexcept = default;

restoration::~restoration() {
  std::error_code ignored;
  if (lock_)
    fs::remove_all(restoring_in(options_.data), ignored);
}

result<std::uint64_t> restoration::rebuild(std::shared_ptr<const data_key> encrypted_by) {
  // Every part first: damage is found before anything is written. That is not worth a second download.
  for (std::size_t part = 0; !from_->is_remote() && part < from_->manifest().parts.size(); ++part)
    if (auto whole = from_->read(part); !whole)
      return std::unexpected(whole.error());
  std::error_code failed;
  fs::remove_all(restoring_in(options_.data), failed);
  constexpr std::uint64_t store_bytes_a_byte_max = 16;  // views and half-empty pages beside the log
  auto map_bytes = options_.map_bytes != 0 ? options_.map_bytes : ample_map_bytes(options_.data);
  for (const auto& part : from_->manifest().parts)
    map_bytes += part.kind == backup_part_kind::files ? 0 : store_bytes_a_byte_max * part.size_bytes;
  if (options_.later)
    map_bytes += store_bytes_a_byte_max * options_.later->log_bytes_max();
  auto into = environment::open({.directory = restoring_in(options_.data), .map_bytes = map_bytes, .encrypted_by = std::move(encrypted_by)},
                                all_tables());
  if (!into)
    return std::unexpected(into.error());
  try {
    return replay(**into);
  } catch (const storage_failure& failure) {
    // LMDB cannot say that a disk is full.
    if (failure.code() == ec::io && fs::space(options_.data, failed).available < (64U << 20))
      return fail(ec::disk_full, options_.data.string() + " is full; nothing has been restored");
    return std::unexpected(failure.why());
  }
}

result<std::uint64_t> restoration::replay(environment& into) {
  const auto& manifest = from_->manifest();
  std::uint64_t signatures = 0;
  event_log::head head;
  log_index members_index{};
  bytes members;
  std::vector<known_head> heads = options_.heads;
  const auto refuse = [](log_index index, const std::string& why) { throw storage_failure(ec::corrupt, "log record " + to_string(index) + " " + why); };
  const auto check = [&](log_index index, const log_record& record) {
    if (index == next(head.index) && record.previous != head.hash)
      refuse(index, "does not contain the hash of the previous record");
    if (record.term < head.term || record.type < 1 || record.type > 3)
      refuse(index, "has an invalid term or type");
    if (record.type == 1) {
      const auto proven = check_proofs(record.payload);
      if (!proven)
        refuse(index, "contains data without a valid signature: " + proven.error().context);
      signatures += proven->verified;
    } else if (record.type == 3) {
      members_index = index;
      members = to_bytes(record.payload);
    }
    head = {index, record.term, record_hash(index, record)};
    std::erase_if(heads, [&](const auto& known) { return known.index == index && known.hash == head.hash; });
  };
  const auto check_state = [&](const log_replay& store, const backup_manifest& said) {
    if (store.state_hash() != said.state_hash || members != raft::encode(said.members))
      refuse(head.index, "produces a state that differs from the node's");
  };
  bool begun = false;
  const auto take = [&](log_replay& store, const log_record& record) {
    if (!std::exchange(begun, true) && !store.begin(manifest.base_snapshot))
      refuse(head.index, "is not the snapshot that the manifest names");
    check(next(head.index), record);
    store.take(head.index, record);
    if (head.index == manifest.applied)
      check_state(store, manifest);
    return true;
  };

  log_replay store{into, [&](const redaction_problem& doubt) {
    if (doubt.what != redaction_problem::kind::still_there)  // that was copied before it went, and goes now
      throw storage_failure(ec::corrupt, "log record " + to_string(doubt.index) + " " + doubt.text());
  }};
  for (std::size_t part = 0; part < manifest.parts.size(); ++part) {
    const auto kind = manifest.parts[part].kind;
    if (kind == backup_part_kind::keys || kind == backup_part_kind::files)
      continue;
    const auto content = from_->read(part);
    if (!content)
      return std::unexpected(content.error());
    if (kind == backup_part_kind::rows ? begun || !store.load(manifest.base_snapshot.index, *content, check)
                                       : !read_log_part(*content, [&](const log_record& record) { return take(store, record); }))
      return fail(ec::corrupt, "after log record " + to_string(head.index) + " there is no record");
    if (options_.progress)
      options_.progress(value(head.index), value(end().index));
  }
  if (options_.later) {
    const auto continued = options_.later->read_log({[&](const log_record& record) { take(store, record); },
                                                     [&](const backup_manifest& said) {
                                                       check_state(store, said);
                                                       if (options_.progress)
                                                         options_.progress(value(head.index), value(end().index));
                                                     },
                                                     std::bind_front(&log_replay::take_deleted_hashes, &store)});
    if (!continued)
      return std::unexpected(continued.error());
  }
  store.finish();

  auto txn = into.write();
  if (head.index != end().index || head.hash != end().head || head.term != end().term)
    return fail(ec::corrupt, "the log ends at " + to_string(head.index) + ":" + head.hash.hex() + " in term " + to_string(head.term) +
                               ", and the manifest says " + to_string(end().index) + ":" + end().head.hex() + " in term " +
                               to_string(end().term));
  if (options_.until && read_applied(txn).last_time > *options_.until)
    return fail(ec::configuration, "this backup has entries from after the time of --until; name an older one, which signet backups lists");
  if (!begun || (end().index == manifest.index && read_pruning(txn).base_snapshot != manifest.base_snapshot))
    return fail(ec::corrupt, "the log and the manifest name different snapshots");
  if (!heads.empty())
    return fail(ec::corrupt, "the head " + to_string(heads.front().index) + ":" + heads.front().hash.hex() +
                               " is not in this log: the log is older than that head, has pruned that record, or has been rewritten");
  if (find_cluster(txn).value_or(manifest.cluster) != manifest.cluster)
    return fail(ec::corrupt, "the log belongs to another cluster");
  const auto here = raft::decode_configuration(members).value_or(raft::configuration{});
  const auto self = std::find_if(here.begin(), here.end(), [&](const auto& each) { return each.address == options_.node; });
  if (self == here.end())
    return fail(ec::configuration, "the end of this log removes node " + options_.node + " from the cluster");
  put_format(txn);
  put_identity(txn, {manifest.cluster, self->id});
  put_store_id(txn, random_id<peer::store_id>(*options_.random));
  // Nobody has voted in the cluster that begins here, and its first election takes a new term.
  put_hard_state(txn, {head.term, {}});
  put_members(txn, members_index, members);
  put_restored(txn, head.index);
  txn.commit();
  return signatures;
}

status restoration::check_node_key(const public_key& node_key, const std::shared_ptr<const data_key>& encrypted_by) const try {
  const auto store = environment::open({.directory = restoring_in(options_.data), .read_only = true, .encrypted_by = encrypted_by}, all_tables());
  if (!store)
    return std::unexpected(store.error());
  const auto txn = (*store)->read();
  const auto is_key_of = [&](const std::string& name) {
    const auto row = get<table::node_keys>(txn, {name});
    return row && row->key == node_key;
  };
  if (is_key_of(node()))
    return {};
  for (const auto& each : end().members)
    if (is_key_of(each.address))
      return fail(ec::configuration, (options_.data / "keys").string() + " holds the keys of node " + each.address + ", not " + node() +
                                       ". Replace them with the saved keys of node " + node() + ", or give --name " + each.address);
  return {};
} catch (const storage_failure& failure) {
  return std::unexpected(failure.why());
}

result<restoration::loose_ends> restoration::complete(const std::shared_ptr<const data_key>& encrypted_by, erasure_list erased, wall_ms now) try {
  const auto store = environment::open({.directory = restoring_in(options_.data), .read_only = true, .encrypted_by = encrypted_by}, all_tables());
  if (!store)
    return std::unexpected(store.error());
  file_store files{options_.data, encrypted_by};
  auto missing = options_.with_files ? restore_files(*from_, options_.later, **store, files) : find_missing_files(**store, files);
  if (missing && !missing->empty() && options_.more_files != nullptr)
    missing = restore_files(*options_.more_files, nullptr, **store, files);
  if (!missing)
    return std::unexpected(missing.error());
  erasure_list note{from_->manifest().cluster, {}, now, find_unapplied(**store, std::move(erased.erasures))};
  note.revoked = find_unapplied((*store)->read(), std::move(erased.revoked));
  return write_restore_note(options_.data, note).transform([&] { return loose_ends{std::move(*missing), note.erasures.size(), note.revoked.all.size()}; });
} catch (const storage_failure& failure) {
  return std::unexpected(failure.why());
}

status restoration::publish() {
  const auto made = restoring_in(options_.data) / "data.mdb", place = options_.data / "data.mdb";
  std::error_code failed;
  if (fs::exists(place, failed))
    return fail(ec::already_exists, place.string() + " was created during the restore");
  // The file is synced. A crash before this: no store stands; after it: all of it.
  if (::rename(made.c_str(), place.c_str()) != 0)
    return fail(ec::io, "rename " + made.string() + ": " + std::strerror(errno));
  return sync_directory(options_.data);
}

} // namespace signet::storage
