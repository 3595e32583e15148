#include "storage/forgetting/husking.hpp"

#include "messages/hooks.hpp"
#include "storage/log/times.hpp"

namespace signet::storage {
namespace {

log_record must_stand(const read_txn& txn, log_index index) {
  const auto record = get<table::log>(txn, {index});
  if (!record)
    throw storage_failure(ec::corrupt, "log record " + to_string(index) + " is missing; run: signet verify DATA");
  return *record;
}

} // namespace

past_record read_past(const read_txn& txn, log_index index) {
  const auto rows = txn.rows_so_far();
  const auto record = must_stand(txn, index);
  past_record out{index, aligned_bytes{record.payload}};
  txn.forget_rows(rows);
  if (record.type == 1)
    out.entry = read_entry(out.raw.view()).value_or(entry_content{});
  out.size_bytes = out.entry.left ? out.entry.left->entry_bytes : out.raw.view().size();
  if (const auto set = find_clock_set(txn); set && index < set->index)
    out.entry.time = std::min(out.entry.time, set->time);
  return out;
}

void each_header(const stored_batch& batch, const std::function<void(std::uint16_t, const message_header&)>& visit) {
  for (std::uint16_t leaf = 0; leaf < batch.size(); ++leaf)
    visit(leaf, read_header(batch.body(leaf)).value_or(message_header{}));
}

past_record husking::read(log_index index) {
  auto out = read_past(at.txn, index);
  spend(1 + out.size_bytes / 2'048);
  return out;
}

husk_parts& husking::parts_of(const past_record& record) {
  const auto [found, is_new] = wanted_.try_emplace(record.index);
  spend(is_new ? 16 + record.size_bytes / 512 : 0);
  return found->second;
}

husk_parts& husking::parts_of(log_index index) {
  const auto found = wanted_.find(index);
  return found != wanted_.end() ? found->second : parts_of(read(index));
}

void husking::drop_events(const past_record& record, const std::function<bool(const event_row&)>& goes) {
  std::vector<event_key> keys;
  scan<table::security_events>(at.txn, encode_key(event_key{record.index, 0}), [&](const event_key& key, const event_row& event) {
    if (key.index == record.index && goes(event))
      keys.push_back(key);
    return key.index == record.index;
  });
  spend(keys.size());
  for (const auto& key : keys) {
    erase<table::security_events>(at.txn, key);
    if (record.entry.kind == entry_kind::security_events)
      parts_of(record).items.insert(static_cast<std::uint16_t>(key.ordinal));
  }
}

void husking::finish() {
  for (auto& [index, parts] : wanted_) {
    auto record = must_stand(at.txn, index);
    const aligned_bytes whole{record.payload};
    const auto by = SIGNET_BUG("REMAINS_DIFFER") ? log_index{at.txn.count(table::log::ref)} : at.index;
    const auto husk = make_husk(whole.view(), record_hash(index, record), by, parts);
    if (husk) {
      record.payload = *husk;
      put<table::log>(at.txn, {index}, record);
    }
    if (at.on_husk)
      at.on_husk(index, parts, husk.has_value());
  }
}

} // namespace signet::storage
