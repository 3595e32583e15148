#include "storage/metadata/rows.hpp"

#include "storage/log/event_log.hpp"

#include "storage/views/applied.hpp"
#include "storage/views/level.hpp"

namespace signet::storage {

namespace {

constexpr auto format_name = "format";
constexpr auto identity_name = "identity";
constexpr auto store_name = "store";
constexpr auto hard_state_name = "hard-state";
constexpr auto members_name = "members";
constexpr auto restored_name = "restored";

std::optional<bytes> find_meta(const read_txn& txn, const char* name) {
  auto found = get<table::meta>(txn, {name});
  return found ? std::optional{to_bytes(found->raw)} : std::nullopt;
}
void put_meta(write_txn& txn, const char* name, bytes_view raw) { put<table::meta>(txn, {name}, {raw}); }

} // namespace

bool holds_format(const read_txn& txn) { return find_meta(txn, format_name).has_value(); }

std::optional<format_row> find_format(const read_txn& txn) {
  auto raw = find_meta(txn, format_name);
  return raw ? format_row::decode(*raw) : std::nullopt;
}

std::optional<identity_of_store> find_identity(const read_txn& txn) {
  auto raw = find_meta(txn, identity_name);
  if (!raw || raw->size() != cluster_id::size + 8)
    return std::nullopt;
  return identity_of_store{*cluster_id::from(bytes_view{*raw}.first(cluster_id::size)),
                           raft::server_id{read_u64(raw->data() + cluster_id::size)}};
}

std::optional<peer::store_id> find_store_id(const read_txn& txn) {
  auto raw = find_meta(txn, store_name);
  return raw ? peer::store_id::from(*raw) : std::nullopt;
}

std::optional<raft::hard_state> find_hard_state(const read_txn& txn) {
  auto raw = find_meta(txn, hard_state_name);
  if (!raw || raw->size() != 16)
    return std::nullopt;
  return raft::hard_state{signet::term{read_u64(raw->data())}, raft::server_id{read_u64(raw->data() + 8)}};
}

std::optional<placed_configuration> find_members(const read_txn& txn) {
  auto raw = find_meta(txn, members_name);
  if (!raw || raw->size() < 8)
    return std::nullopt;
  auto members = raft::decode_configuration(bytes_view{*raw}.subspan(8));
  if (!members)
    return std::nullopt;
  return placed_configuration{log_index{read_u64(raw->data())}, std::move(*members)};
}

std::optional<log_index> find_restored(const read_txn& txn) {
  auto raw = find_meta(txn, restored_name);
  return raw && raw->size() == 8 ? std::optional{log_index{read_u64(raw->data())}} : std::nullopt;
}

bool holds_all_that_is_committed(const read_txn& txn) {
  const auto whose = find_identity(txn);
  const auto members = find_members(txn);
  return whose && members && raft::sole_voter_of(members->members) == whose->self &&
         read_applied(txn).index == event_log::find_head(txn).index;
}

void put_format(write_txn& txn) {
  // Stored data: at level 1, only a store of 0.1.0 without row keys has format 2.
  const auto format = std::max(find_level(txn) + 1, txn.has_row_keys() ? 3U : 2U);
  bytes raw;
  format_row{format, format}.encode(raw);
  put_meta(txn, format_name, raw);
}

void put_identity(write_txn& txn, const identity_of_store& what) {
  bytes raw = to_bytes(what.cluster.view());
  append_u64(raw, value(what.self));
  put_meta(txn, identity_name, raw);
}

void put_store_id(write_txn& txn, const peer::store_id& what) { put_meta(txn, store_name, what.view()); }

void put_hard_state(write_txn& txn, const raft::hard_state& what) {
  bytes raw;
  append_u64(raw, value(what.term));
  append_u64(raw, value(what.voted_for));
  put_meta(txn, hard_state_name, raw);
}

void put_members(write_txn& txn, log_index index, bytes_view encoded) {
  bytes raw;
  append_u64(raw, value(index));
  append(raw, encoded);
  put_meta(txn, members_name, raw);
}

void put_restored(write_txn& txn, log_index index) {
  bytes raw;
  append_u64(raw, value(index));
  put_meta(txn, restored_name, raw);
}

} // namespace signet::storage
