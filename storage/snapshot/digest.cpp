#include "storage/snapshot/digest.hpp"

#include "messages/entries/redaction.hpp"
#include "messages/envelope/labels.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/snapshot/row_redaction.hpp"

namespace signet::storage {
namespace {

std::optional<bytes> lasting_record(const row& found, log_index cut) {
  const auto key = log_key::decode(found.key);
  auto record = log_record::decode(found.value);
  if (!key || !record)
    return std::nullopt;
  bytes redacted, out;
  if (record->type == 1)
    record->payload = redacted = fully_redacted(record->payload, record_hash(key->index, *record), cut);
  record->encode(out);
  return out;
}

} // namespace

bool add_to_digest(snapshot_mark& so_far, bytes_view rows) {
  return each_chunk_row(rows, [&](const chunk_row& one) {
    const auto add = [&](bytes_view content) {
      const auto name = earlier_key(one.where, one.what.key);
      so_far.rows =
          hash(label::base_snapshot, {so_far.rows.view(), big_endian(std::uint64_t{name.size()}), name, content});
      return true;
    };
    if (one.where.slot == table::log::ref.slot) {
      const auto record = lasting_record(one.what, so_far.index);
      return record && !one.whole_hash && add(*record);
    }
    if (!one.where.perishable)
      return is_replicated(one.where) && !one.whole_hash && add(one.what.value);
    const auto bare = without_contents(one.where, one.what.value);
    if (!bare || (one.whole_hash && as_text(*bare) != as_text(one.what.value)))
      return false;
    so_far.contents =
        hash(label::base_snapshot, {so_far.contents.view(),
                                    one.whole_hash.value_or(hash(label::base_snapshot, one.what.value)).view(), *bare});
    return add({});
  });
}

bool load_rows(write_txn& txn, snapshot_mark& so_far, bytes_view rows, const record_visitor& visit) {
  return add_to_digest(so_far, rows) && each_chunk_row(rows, [&](const chunk_row& one) {
           txn.put(one.where, one.what.key, one.what.value);
           if (one.whole_hash)
             put_lacking(txn, one.where, one.what, so_far.index, *one.whole_hash);
           if (one.where.slot != table::log::ref.slot)
             return true;
           const auto index = decode_key<table::log>(one.what).index;
           const auto record = decode_value<table::log>(one.what);
           if (record.type == static_cast<std::uint8_t>(raft::entry_type::change))
             put_members(txn, index, record.payload);
           if (visit)
             visit(index, record);
           return true;
         });
}

} // namespace signet::storage
