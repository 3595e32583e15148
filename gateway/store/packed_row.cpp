#include "gateway/store/packed_row.hpp"

#include <cassert>
#include <map>

namespace signet::gateway {
namespace {

void append_packed(bytes& row, std::uint64_t number, bytes_view value) {
  append_u64(row, number);
  append_sized(row, value);
}

void append_unless_erased(bytes& row, std::uint64_t number, bytes_view value) {
  if (!value.empty())
    append_packed(row, number, value);
}

} // namespace

void change_packed(std::vector<row_change>& changes, storage::table_ref where, bytes key, std::uint64_t number,
                   bytes_view value) {
  constexpr auto packed = row_change::kind::packed;
  const auto* const last = changes.empty() ? nullptr : &changes.back();
  if (last == nullptr || last->what != packed || last->where.slot != where.slot || last->key != key)
    changes.push_back({packed, where, std::move(key)});
  append_packed(changes.back().value, number, value);
}

void apply_packed(storage::write_txn& txn, const row_change& change) {
  assert(change.what == row_change::kind::packed);
  std::map<std::uint64_t, bytes_view> changed;
  for_each_packed(change.value, [&](std::uint64_t number, bytes_view value) { changed[number] = value; });
  bytes row;
  const auto earlier = find_row(txn, change.where, change.key).value_or(bytes_view{});
  row.reserve(earlier.size() + change.value.size());
  for_each_packed(earlier, [&](std::uint64_t number, bytes_view value) {
    const auto replaced = changed.extract(number);
    append_unless_erased(row, number, replaced ? replaced.mapped() : value);
  });
  for (const auto& [number, value] : changed)
    append_unless_erased(row, number, value);
  if (row.empty())
    txn.erase(change.where, change.key);
  else
    txn.put(change.where, change.key, row);
}

void for_each_packed(bytes_view row, const std::function<void(std::uint64_t number, bytes_view value)>& visit) {
  for (row_reader fields{row}; !fields.rest().empty();) {
    const auto number = fields.number();
    visit(number, fields.sized());
  }
}

} // namespace signet::gateway
