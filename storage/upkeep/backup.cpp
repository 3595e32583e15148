#include "storage/upkeep/backup.hpp"

#include "messages/sync_directory.hpp"
#include "storage/lmdb/data_file.hpp"
#include "storage/log/entry_proofs.hpp"
#include "storage/replica/rows.hpp"
#include "storage/upkeep/log_replay.hpp"
#include "storage/views/read.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <fcntl.h>
#include <sys/file.h>
#include <thread>

namespace signet::storage {
namespace {

namespace fs = std::filesystem;

/// Payloads of one part, which is read in one transaction and written with one sync.
constexpr std::size_t part_payload_bytes = 4U << 20;

bool runs(const fs::path& data) {
  const descriptor lock{::open((data / "writer.lock").c_str(), O_RDONLY | O_CLOEXEC)};
  return lock && ::flock(lock.get(), LOCK_SH | LOCK_NB) != 0;
}

std::string node_names(const raft::configuration& members) {
  std::string out;
  for (const auto& each : members)
    out += (out.empty() ? "" : ", ") + each.address;
  return out;
}

result<backup_manifest> begin_manifest(const read_txn& txn, const backup_options& options) {
  const auto format = find_format(txn);
  if (format && format->min_reader > format_version)
    return fail(ec::wrong_format, options.data.string() + " was written by a newer version of signet");
  const auto whose = find_identity(txn);
  const auto members = find_members(txn);
  const auto applied = read_applied(txn);
  const auto end = runs(options.data) ? applied.index : event_log::find_head(txn).index;
  const auto last = applied.index == log_index{} ? std::nullopt : event_log::find_linked(txn, end);
  if (!format || !whose || !members || !last)
    return fail(ec::not_found, options.data.string() + " holds no store that has ever run");
  backup_manifest out;
  out.written_by = SIGNET_VERSION;
  out.store = *format;
  out.encrypted_store = options.encrypted_by != nullptr;
  out.cluster = whose->cluster;
  out.members = members->members;
  for (const auto& each : out.members)
    if (each.id == whose->self)
      out.node = each.address;
  out.time = system_clock().wall();
  out.index = end;
  out.head = last->hash;
  out.term = last->record.term;
  out.applied = applied.index;
  out.state_hash = applied.state_hash;
  return out;
}

/// Records from `behind` on, as many as fit; `behind` moves on, and `needed` to the newest entry that has let go of any of them.
bytes read_part(const read_txn& txn, event_log::head& behind, log_index end, log_index& needed) {
  bytes out;
  const auto records = event_log::range(txn, next(behind.index), end, part_payload_bytes);
  if (records.empty())
    throw storage_failure(ec::corrupt, "log record " + to_string(next(behind.index)) + " is missing");
  if (records.front().record.previous != behind.hash)
    throw storage_failure(ec::corrupt, "log record " + to_string(next(behind.index)) + " does not name the hash of the one before it");
  for (const auto& each : records) {
    append_to_log_part(out, each.record);
    if (const auto left = each.record.type == 1 ? remains_of(each.record.payload) : std::nullopt)
      needed = std::max(needed, left->by);
  }
  behind = {records.back().index, records.back().record.term, records.back().hash};
  return out;
}

} // namespace

result<backup_manifest> take_backup(const backup_options& options) {
  if (options.keys != nullptr && options.locked_with == nullptr)
    return fail(ec::configuration, "keys are only kept in a backup that is locked");
  if (auto whole = check_length_at_rest(options.data); !whole)
    return tl::make_unexpected(whole.error());
  auto store = environment::open({.directory = options.data, .read_only = true, .encrypted_by = options.encrypted_by}, all_tables());
  if (!store)
    return tl::make_unexpected(store.error());
  try {
    auto manifest = begin_manifest((*store)->read(), options);
    if (!manifest)
      return manifest;
    auto out = backup_writer::create(options.file, options.locked_with);
    if (!out)
      return tl::make_unexpected(out.error());
    log_index needed{};
    for (event_log::head behind; behind.index < manifest->index;) {
      const auto begun = std::chrono::steady_clock::now();
      // A transaction for each part: a long reader would make the node's file grow.
      const auto part = read_part((*store)->read(), behind, next(manifest->index), needed);
      if (auto added = out->add(backup_part_kind::log, part); !added)
        return tl::make_unexpected(added.error());
      if (options.progress)
        options.progress(value(behind.index), value(manifest->index));
      if (runs(options.data))
        std::this_thread::sleep_for(std::chrono::steady_clock::now() - begun);
      if (behind.index == manifest->index && behind.hash != manifest->head)
        return fail(ec::corrupt, "log record " + to_string(behind.index) + " has changed while it was read");
      if (behind.index == manifest->index && needed > behind.index) {  // contents went meanwhile: it must hold the entry that says why
        manifest = begin_manifest((*store)->read(), options);
        if (!manifest || manifest->index < needed)
          return manifest ? fail(ec::overloaded, "this node has not caught up with its cluster; wait, or take the backup on another one") : manifest;
      }
    }
    if (options.keys != nullptr)
      if (auto added = out->add(backup_part_kind::keys, options.keys->view()); !added)
        return tl::make_unexpected(added.error());
    if (auto finished = out->finish(*manifest); !finished)
      return tl::make_unexpected(finished.error());
    return manifest;
  } catch (const storage_failure& failure) {
    return fail(failure.code(), failure.why().context + ". Next: stop the node, signet verify " + options.data.string());
  }
}

// ---- restore ---------------------------------------------------------------------------------------------------------

namespace {

fs::path restoring_in(const fs::path& data) { return data / "restoring"; }

status check_empty(const fs::path& data) {
  std::error_code failed;
  for (fs::directory_iterator each{data, failed}, end; !failed && each != end; each.increment(failed))
    if (each->path().filename() != "keys" && each->path() != restoring_in(data))
      return fail(ec::already_exists, data.string() + " is not empty: it holds " + each->path().filename().string() +
                                        ". Name another directory; nothing is restored over what stands");
  return failed ? fail(ec::io, "read " + data.string() + ": " + failed.message()) : status{};
}

/// Of the backup's members, whose store this shall be.
result<std::string> choose_member(const raft::configuration& members, const std::string& node) {
  const bool known = std::any_of(members.begin(), members.end(), [&](const auto& each) { return each.address == node; });
  if (known)
    return node;
  if (!node.empty())
    return fail(ec::configuration, "node " + node + " is no member of this backup's cluster; there are: " + node_names(members));
  if (members.size() == 1)
    return members.front().address;
  return fail(ec::configuration,
              "this backup is of a cluster of several nodes: " + node_names(members) +
                ". While others live, a lost one is not restored: signet recover --config FILE --name NODE. If all are lost: keep every "
                "one stopped, restore this backup for each, with --name NODE, then start them");
}

} // namespace

result<restoration> restoration::begin(const backup_reader& from, restore_options options) {
  auto node = choose_member(from.manifest().members, options.node);
  if (!node)
    return tl::make_unexpected(node.error());
  options.node = std::move(*node);
  restoration out{from, std::move(options)};
  const auto& data = out.options_.data;
  descriptor lock{::open(data.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (!lock)
    return fail(ec::io, "open " + data.string() + ": " + std::strerror(errno));
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return fail(ec::locked, "another restore works in " + data.string());
  if (auto empty = check_empty(data); !empty)
    return tl::make_unexpected(empty.error());
  std::error_code failed;
  const auto free_bytes = fs::space(data, failed).available;
  const auto needed = from.manifest().size_bytes(backup_part_kind::log);
  if (!failed && free_bytes < needed)
    return fail(ec::disk_full, data.string() + " has " + std::to_string(free_bytes >> 20) + " MiB free, and the log alone needs " +
                                 std::to_string((needed >> 20) + 1));
  out.lock_ = std::move(lock);
  return out;
}

restoration::restoration(restoration&& other) noexcept = default;

restoration::~restoration() {
  std::error_code ignored;
  if (lock_)
    fs::remove_all(restoring_in(options_.data), ignored);
}

result<std::uint64_t> restoration::rebuild(std::shared_ptr<const data_key> encrypted_by) {
  // Every part first: damage is found before anything is written.
  for (std::size_t part = 0; part < from_->manifest().parts.size(); ++part)
    if (auto whole = from_->read(part); !whole)
      return tl::make_unexpected(whole.error());
  std::error_code failed;
  fs::remove_all(restoring_in(options_.data), failed);
  constexpr std::uint64_t store_bytes_a_byte_max = 16;  // views and half-empty pages beside the log
  auto map_bytes = options_.map_bytes;
  for (const auto& part : from_->manifest().parts)
    map_bytes += store_bytes_a_byte_max * part.size_bytes;
  auto into = environment::open({.directory = restoring_in(options_.data), .map_bytes = map_bytes, .encrypted_by = std::move(encrypted_by)},
                                all_tables());
  if (!into)
    return tl::make_unexpected(into.error());
  try {
    return replay(**into);
  } catch (const storage_failure& failure) {
    // LMDB cannot say that a disk is full.
    if (failure.code() == ec::io && fs::space(options_.data, failed).available < (64U << 20))
      return fail(ec::disk_full, options_.data.string() + " is full; nothing has been restored");
    return tl::make_unexpected(failure.why());
  }
}

result<std::uint64_t> restoration::replay(environment& into) {
  const auto& manifest = from_->manifest();
  std::uint64_t signatures = 0;
  event_log::head head;
  log_index members_index{};
  bytes members;
  std::vector<known_head> heads = options_.heads;
  std::optional<std::string> wrong;
  const auto take = [&](log_replay& store, const log_record& record) {
    const auto index = next(head.index);
    const auto refuse = [&](const std::string& why) {
      wrong = "log record " + to_string(index) + " " + why;
      return false;
    };
    if (record.previous != head.hash)
      return refuse("does not name the hash of the one before it");
    if (record.term < head.term || record.type < 1 || record.type > 3)
      return refuse("has no good term or type");
    if (record.type == 1) {
      const auto proven = check_proofs(record.payload);
      if (!proven)
        return refuse("holds what nobody has signed: " + proven.error().context);
      signatures += proven->verified;
    } else if (record.type == 3) {
      members_index = index;
      members = to_bytes(record.payload);
    }
    store.take(index, record);
    if (index == manifest.applied && (store.state_hash() != manifest.state_hash || members != raft::encode(manifest.members)))
      return refuse("leads to another state than the node had");
    head = {index, record.term, record_hash(index, record)};
    std::erase_if(heads, [&](const auto& known) { return known.index == index && known.hash == head.hash; });
    return true;
  };

  log_replay store{into, [&](const husk_doubt& doubt) {
    if (doubt.what != husk_doubt::kind::still_there)  // that was copied before it went, and goes now
      throw storage_failure(ec::corrupt, "log record " + to_string(doubt.index) + " " + doubt.text());
  }};
  for (std::size_t part = 0; part < manifest.parts.size(); ++part) {
    if (manifest.parts[part].kind != backup_part_kind::log)
      continue;
    const auto content = from_->read(part);
    if (!content)
      return tl::make_unexpected(content.error());
    if (!read_log_part(*content, [&](const log_record& record) { return take(store, record); }))
      return fail(ec::corrupt, wrong.value_or("behind log record " + to_string(head.index) + " stands none"));
    if (options_.progress)
      options_.progress(value(head.index), value(manifest.index));
  }
  store.finish();

  auto txn = into.write();
  if (head.index != manifest.index || head.hash != manifest.head || head.term != manifest.term)
    return fail(ec::corrupt, "the log ends at " + to_string(head.index) + ":" + head.hash.hex() + " in term " + to_string(head.term) +
                               ", and the manifest says " + to_string(manifest.index) + ":" + manifest.head.hex() + " in term " +
                               to_string(manifest.term));
  if (!heads.empty())
    return fail(ec::corrupt, "the head " + to_string(heads.front().index) + ":" + heads.front().hash.hex() +
                               " does not stand in this log: it is older than that head, or has been rewritten");
  if (find_cluster(txn).value_or(manifest.cluster) != manifest.cluster)
    return fail(ec::corrupt, "the log is one of another cluster");
  const auto here = raft::decode_configuration(members).value_or(raft::configuration{});
  const auto self = std::find_if(here.begin(), here.end(), [&](const auto& each) { return each.address == options_.node; });
  if (self == here.end())
    return fail(ec::configuration, "the end of this log takes node " + options_.node + " out of the cluster");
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

status restoration::publish() {
  const auto made = restoring_in(options_.data) / "data.mdb", place = options_.data / "data.mdb";
  std::error_code failed;
  if (fs::exists(place, failed))
    return fail(ec::already_exists, place.string() + " has been made meanwhile");
  // The file is synced. A crash before this: no store stands; after it: all of it.
  if (::rename(made.c_str(), place.c_str()) != 0)
    return fail(ec::io, "rename " + made.string() + ": " + std::strerror(errno));
  return sync_directory(options_.data);
}

} // namespace signet::storage
