// From a data directory to a running core.

#include "storage/snapshot/install.hpp"
#include "storage/views/pruned.hpp"
#include "storage/replica/state.hpp"

#include <algorithm>

namespace signet::storage {

using raft::entry_type;

result<std::optional<raft::boot>> replica_store::state::read_store() {
  auto from = env->read();
  if (!holds_format(from))
    return fail(ec::not_found, options.directory.string() + " contains no initialized store");
  auto version = find_format(from);
  if (!version || version->min_reader > format_version)
    return fail(ec::wrong_format, options.directory.string() + " was written by a newer version of signet");
  if (version->version < format_oldest)
    return fail(ec::wrong_format, options.directory.string() + " was written by a version before the first release; create a new store");
  auto whose = find_identity(from);
  auto stored = find_hard_state(from);
  auto named = find_store_id(from);
  if (!whose || !stored)
    return fail(ec::corrupt, "rows of table meta are missing or unreadable");
  identity = *whose;
  store_name = named.value_or(peer::store_id{});
  hard_state = *stored;
  if (options.expected_cluster && *options.expected_cluster != identity.cluster)
    return fail(ec::configuration, options.directory.string() + " belongs to cluster " + identity.cluster.hex());
  if (options.consensus.self == raft::server_id{})
    options.consensus.self = identity.self;
  if (options.consensus.self != identity.self)
    return fail(ec::configuration, options.directory.string() + " belongs to node " + to_string(identity.self));
  if (identity.self == raft::server_id{})
    return std::nullopt;

  head = event_log::find_head(from);
  applied = read_applied(from);
  if (applied.index > head.index)
    return fail(ec::corrupt, "applied up to " + to_string(applied.index) + ", but the log ends at " + to_string(head.index));
  founded = get<table::state>(from, {"cluster"}).has_value();
  level = find_level(from);
  orders = read_member_orders(from);
  follow_snapshot(from);
  state_hashes.assign(1, {applied.index, applied.state_hash});
  std::optional<raft::snapshot_meta> snapshot;
  if (applied.index != log_index{}) {
    auto record = event_log::find(from, applied.index);
    auto placed = find_members(from);
    if (!record || !placed)
      return fail(ec::corrupt, "the applied record or its configuration is missing");
    applied_term = record->term;
    snapshot_at = applied.index;
    snapshot = raft::snapshot_meta{applied.index, record->term, placed->index, std::move(placed->members)};
  }
  auto kept = options.start_tail_entries;
  auto first = log_index{value(applied.index) > kept ? value(applied.index) - kept + 1 : 1};
  first = std::max(first, std::min(next(read_pruning(from).front), begins.standing.index));
  auto boot = raft::boot::examine(options.consensus, hard_state, std::move(snapshot), first, read_tail(from, first));
  if (!boot)
    return std::unexpected(boot.error());
  return std::optional{std::move(*boot)};
}

std::vector<raft::entry> replica_store::state::read_tail(const read_txn& from, log_index first) {
  std::vector<raft::entry> out;
  scan<table::log>(from, encode_key(log_key{first}), [&](const log_key& key, const log_record& record) {
    if (key.index != log_index{value(first) + out.size()})
      stop(ec::corrupt, "log record " + to_string(log_index{value(first) + out.size()}) + " is missing");
    auto type = static_cast<entry_type>(record.type);
    if (key.index > applied.index)
      note_level(key.index, type, record.payload);
    out.push_back({record.term, type, type == entry_type::change ? to_bytes(record.payload) : bytes{}});
    from.forget_rows();
    return true;
  });
  return out;
}

status replica_store::state::start(steady_ms now, wall_ms wall) {
  auto found = read_store();
  if (!found)
    return std::unexpected(found.error());
  if (store_name.is_zero()) {  // a directory from before stores had names
    auto txn = env->write();
    store_name = random_id<peer::store_id>(*options.random);
    put_store_id(txn, store_name);
    txn.commit();
  }
  if (!*found)
    return {};
  snapshot_install::forget(options.directory);
  auto& boot = *found;
  auto required = boot->must_be_durable();
  if (required != hard_state) {
    // A crash after this commit: a term without entries; the next start takes another one.
    auto first = env->write();
    put_hard_state(first, required);
    first.commit();
    hard_state = required;
  }
  raft::update begun;
  auto started = raft::core::start(std::move(*boot), hard_state, now, begun);
  if (!started)
    return std::unexpected(started.error());
  core.emplace(std::move(*started));
  absorb(std::move(begun), carried);
  // `wall` has not been checked for a jump yet, so it must not become the time of an existing log.
  if (!founded)
    take_proposals(now, wall, carried);
  finish(now, carried);
  return {};
}

} // namespace signet::storage
