#include "storage/views/readers.hpp"

#include "storage/views/roster.hpp"

namespace signet::storage {
namespace {

constexpr std::size_t reader_changes_max = 1'024, changed_name_bytes = 4;

log_index oldest_reader_change(const read_txn& txn) {
  log_index out{};
  scan<table::reader_changes>(txn, {}, [&](const index_key& key, raw_value) {
    out = key.index;
    return false;
  });
  return out;
}

} // namespace

ec validate_reader_record(const read_txn& txn, const reader_record& what) {
  if (const auto may =
          read_person(txn, what.who).banned ? ec::banned : judge_key(txn, what.who, what.device, key_purpose::sign);
      may != ec::ok)
    return may;
  if (!verify(what, find_cluster(txn).value_or(cluster_id{})))
    return ec::bad_signature;
  const auto is_newer = [&](const reader_record& each) {
    return each.device == what.device && each.step >= what.step && each != what;
  };
  return std::ranges::any_of(read_readers(txn, what.who), is_newer) ? ec::version_conflict : ec::ok;
}

ec take_reader(write_txn& txn, log_index index, const reader_record& what) {
  if (const auto may = validate_reader_record(txn, what); may != ec::ok)
    return may;
  put<table::readers>(txn, {what.who, what.device}, {encode(what)});
  change_readers(txn, index, what.who, {});
  return ec::ok;
}

void change_readers(write_txn& txn, log_index index, const permalink& who, std::span<const public_key> removed) {
  for (const auto& device : removed)
    erase<table::readers>(txn, {who, device});
  put<table::reader_changes>(txn, {index}, {who.view().first(changed_name_bytes)});
  if (txn.count(table::reader_changes::ref) > reader_changes_max)
    erase<table::reader_changes>(txn, {oldest_reader_change(txn)});
}

void forget_readers(write_txn& txn, log_index index, const permalink& who) {
  for (const auto& each : read_readers(txn, who))
    change_readers(txn, index, who, {&each.device, 1});
}

std::vector<reader_record> read_readers(const read_txn& txn, const permalink& who) {
  std::vector<reader_record> out;
  scan<table::readers>(txn, who.view(), [&](const cursor_key& key, raw_value row) {
    if (const auto record = parse_reader(row.raw); record && key.identity == who)
      out.push_back(*record);
    return key.identity == who;
  });
  return out;
}

std::optional<std::set<std::string>> readers_changed(const read_txn& txn, log_index since) {
  if (since > read_applied(txn).index ||
      (txn.count(table::reader_changes::ref) == reader_changes_max && since < oldest_reader_change(txn)))
    return std::nullopt;
  std::set<std::string> out;
  scan<table::reader_changes>(txn, encode_key(index_key{next(since)}), [&](const index_key&, raw_value row) {
    out.insert(to_hex(row.raw));
    return true;
  });
  return out;
}

} // namespace signet::storage
