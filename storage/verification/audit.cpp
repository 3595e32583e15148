#include "storage/verification/audit.hpp"

#include "messages/entries/entry_kinds.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/tables/tables.hpp"

namespace signet::storage {
namespace {

//   meta: "husk" ‖ index u64 → by u64 ‖ parts u32 each: a leaf, or an item with this bit
constexpr std::string_view husk_prefix = "husk";
constexpr std::uint32_t item_bit = 1U << 16;

bytes husk_key(log_index index) {
  auto out = to_bytes(as_bytes(husk_prefix));
  append_u64(out, value(index));
  return out;
}

void strike_off(write_txn& txn, log_index index, const husk_parts& parts) {
  const auto row = txn.get(table::meta::ref, husk_key(index));
  if (!row)
    return;
  auto rest = to_bytes(row->first(8));
  for (auto each = row->subspan(8); !each.empty(); each = each.subspan(4))
    if (const auto part = read_u32(each.data());
        !(part >= item_bit ? parts.items : parts.leaves).contains(static_cast<std::uint16_t>(part)))
      append_u32(rest, part);
  if (rest.size() > 8)
    txn.put(table::meta::ref, husk_key(index), rest);
  else
    txn.erase(table::meta::ref, husk_key(index));
}

} // namespace

std::string husk_doubt::text() const {
  switch (what) {
    case kind::still_there: return "holds contents that entry " + to_string(by) + " has let go";
    case kind::unasked: return "lacks contents that no entry has let go";
    case kind::ahead:
      return "lacks contents for entry " + to_string(by) +
             ", which this log does not reach; a member of a cluster must catch up first";
    case kind::bare_row:
      return "is a beginning with a row that lacks its contents; a member of a cluster must catch up first";
    case kind::unsealed: break;
  }
  return "is a tree head that was signed over other records";
}

husk_audit::husk_audit(applier& apply, listener tell) : tell_{std::move(tell)} {
  apply.listen([this](log_index index, const husk_parts& parts, bool was_there) {
    wanted_.push_back({index, parts, was_there});
  });
}

void husk_audit::expect(write_txn& txn, log_index index, bytes_view entry, log_index beginning) {
  const auto left = remains_of(entry);
  met_husk_ = met_husk_ || left;
  if (!left)
    return;
  const auto is_open = [&](log_index by) { return by > beginning || by < index; };
  bytes row;
  append_u64(row, value(left->by));
  for (const auto& [leaf, by] : left->leaves)
    if (is_open(by))
      append_u32(row, leaf);
  for (const auto& [item, by] : left->items)
    if (is_open(by))
      append_u32(row, item | item_bit);
  if (row.size() > 8)
    txn.put(table::meta::ref, husk_key(index), row);
}

void husk_audit::applied(write_txn& txn, bytes_view entry, const entry_result& outcome) {
  expect(txn, outcome.index, entry, {});
  for (const auto& each : std::exchange(wanted_, {})) {
    strike_off(txn, each.index, each.parts);
    if (each.was_there)
      tell_({husk_doubt::kind::still_there, each.index, outcome.index});
  }
  if (met_husk_ && outcome.kind == entry_kind::tree_head_signed && outcome.code == ec::corrupt)
    tell_({husk_doubt::kind::unsealed, outcome.index});
}

void husk_audit::finish(write_txn& txn) {
  if (lacks_contents(txn))
    tell_({husk_doubt::kind::bare_row, read_beginning(txn).index});
  for (std::optional<row> found; (found = txn.at_or_after(table::meta::ref, as_bytes(husk_prefix))) &&
                                 as_text(found->key).starts_with(husk_prefix);) {
    const log_index index{read_u64(found->key.data() + husk_prefix.size())}, by{read_u64(found->value.data())};
    tell_({by > read_applied(txn).index ? husk_doubt::kind::ahead : husk_doubt::kind::unasked, index, by});
    txn.erase(table::meta::ref, husk_key(index));
  }
}

} // namespace signet::storage
