#include "storage/verification/audit.hpp"

#include "messages/entries/entry_kinds.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/tables/tables.hpp"

namespace signet::storage {
namespace {

//   meta: "husk" ‖ index u64 → by u64 ‖ parts u32 each: a leaf, or an item with this bit
constexpr std::string_view redaction_prefix = "husk";
constexpr std::uint32_t item_bit = 1U << 16;

bytes redaction_key(log_index index) {
  auto out = to_bytes(as_bytes(redaction_prefix));
  append_u64(out, value(index));
  return out;
}

void strike_off(write_txn& txn, log_index index, const redacted_parts& parts) {
  const auto row = txn.get(table::meta::ref, redaction_key(index));
  if (!row)
    return;
  auto rest = to_bytes(row->first(8));
  for (auto each = row->subspan(8); !each.empty(); each = each.subspan(4))
    if (const auto part = read_u32(each.data());
        !(part >= item_bit ? parts.items : parts.leaves).contains(static_cast<std::uint16_t>(part)))
      append_u32(rest, part);
  if (rest.size() > 8)
    txn.put(table::meta::ref, redaction_key(index), rest);
  else
    txn.erase(table::meta::ref, redaction_key(index));
}

} // namespace

std::string redaction_problem::text() const {
  switch (what) {
    case kind::still_there: return "contains contents that entry " + to_string(by) + " has deleted";
    case kind::unasked: return "lacks contents that no entry has deleted";
    case kind::ahead:
      return "lacks contents for entry " + to_string(by) +
             ", which this log does not reach; a node of a cluster must catch up first";
    case kind::bare_row:
      return "is a snapshot with a row that lacks its contents; a node of a cluster must catch up first";
    case kind::unsealed: break;
  }
  return "is a tree head that does not match the log records";
}

redaction_audit::redaction_audit(applier& apply, listener tell) : tell_{std::move(tell)} {
  apply.listen([this](log_index index, const redacted_parts& parts, bool was_there) {
    wanted_.push_back({index, parts, was_there});
  });
}

void redaction_audit::expect(write_txn& txn, log_index index, bytes_view entry, log_index base_snapshot) {
  const auto left = trailer_of(entry);
  met_redacted_ = met_redacted_ || left;
  if (!left)
    return;
  const auto is_open = [&](log_index by) { return by > base_snapshot || by < index; };
  bytes row;
  append_u64(row, value(left->by));
  for (const auto& [leaf, by] : left->leaves)
    if (is_open(by))
      append_u32(row, leaf);
  for (const auto& [item, by] : left->items)
    if (is_open(by))
      append_u32(row, item | item_bit);
  if (row.size() > 8)
    txn.put(table::meta::ref, redaction_key(index), row);
}

void redaction_audit::applied(write_txn& txn, bytes_view entry, const entry_result& outcome) {
  expect(txn, outcome.index, entry, {});
  for (const auto& each : std::exchange(wanted_, {})) {
    strike_off(txn, each.index, each.parts);
    if (each.was_there)
      tell_({redaction_problem::kind::still_there, each.index, outcome.index});
  }
  if (met_redacted_ && outcome.kind == entry_kind::tree_head_signed && outcome.code == ec::corrupt)
    tell_({redaction_problem::kind::unsealed, outcome.index});
}

void redaction_audit::finish(write_txn& txn) {
  if (lacks_contents(txn))
    tell_({redaction_problem::kind::bare_row, read_snapshot_mark(txn).index});
  for (std::optional<row> found; (found = txn.at_or_after(table::meta::ref, as_bytes(redaction_prefix))) &&
                                 as_text(found->key).starts_with(redaction_prefix);) {
    const log_index index{read_u64(found->key.data() + redaction_prefix.size())}, by{read_u64(found->value.data())};
    tell_(
        {by > read_applied(txn).index ? redaction_problem::kind::ahead : redaction_problem::kind::unasked, index, by});
    txn.erase(table::meta::ref, redaction_key(index));
  }
}

} // namespace signet::storage
