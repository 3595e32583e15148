#include "storage/backup/gateway_access.hpp"

#include "storage/views/gateway_state.hpp"

#include <map>
#include <ranges>
#include <set>

namespace signet::storage {
namespace {

/// The parts of each value, in order.
using access_rows = std::map<std::pair<permalink, gateway_row_name>, std::vector<gateway_row>>;

struct stored_access {
  access_rows rows;
  std::set<permalink> owners; ///< of any file
};

stored_access read_access(const read_txn& txn, const public_key& gateway) {
  stored_access out;
  const gateway_row_key first{gateway, gateway_section::files, {}, {}};
  scan<table::gateway_rows>(txn, encode_key(first), [&](const gateway_row_key& key, gateway_value_row row) {
    if (key.gateway != gateway || key.section != gateway_section::files)
      return false;
    out.owners.insert(key.owner);
    if (decides_access(key.name))
      out.rows[{key.owner, key.name}].push_back({key.owner, key.name, key.part, row.index, std::move(row.value)});
    return true;
  });
  return out;
}

std::optional<access_rows> parse_access(bytes_view raw) {
  constexpr std::size_t name_at = permalink::size, part_at = name_at + gateway_row_name::size, size_at = part_at + 2,
                        value_at = size_at + 4;
  access_rows out;
  while (raw.size() >= value_at) {
    const std::size_t size_bytes = read_u32(raw.data() + size_at);
    if (size_bytes > raw.size() - value_at)
      break;
    gateway_row row{.owner = permalink::from(raw.first(name_at)).value(),
                    .name = gateway_row_name::from(raw.subspan(name_at, gateway_row_name::size)).value(),
                    .part = read_u16(raw.data() + part_at),
                    .value = to_bytes(raw.subspan(value_at, size_bytes))};
    out[{row.owner, row.name}].push_back(std::move(row));
    raw = raw.subspan(value_at + size_bytes);
  }
  return raw.empty() ? std::optional{std::move(out)} : std::nullopt;
}

void for_each_lease(const read_txn& txn, const auto& visit) {
  txn.scan(table::gateway_leases::ref, {}, [&](const row& each) {
    visit(public_key::from(each.key).value(), decode_value<table::gateway_leases>(each));
    return true;
  });
}

} // namespace

std::vector<bytes> export_gateway_access(const read_txn& txn) {
  std::vector<bytes> out;
  for_each_lease(txn, [&](const public_key& gateway, const gateway_lease_row&) {
    auto& subject = out.emplace_back(to_bytes(gateway.view()));
    const auto stored = read_access(txn, gateway);
    for (const auto& each : stored.rows | std::views::values | std::views::join) {
      append(subject, each.owner.view());
      append(subject, each.name.view());
      append_u16(subject, each.part);
      append_u32(subject, static_cast<std::uint32_t>(each.value.size()));
      append(subject, each.value);
    }
  });
  return out;
}

bytes gateway_access_mark(const read_txn& txn) {
  bytes out;
  for_each_lease(txn, [&](const public_key&, const gateway_lease_row& lease) { append_u64(out, value(lease.edited)); });
  return out;
}

std::optional<bytes> entry_for_gateway_access(const read_txn& txn, bytes_view subject) {
  constexpr std::size_t entry_bytes = 256 << 10, entry_rows = 1'024;
  const auto gateway = public_key::from(subject.first(std::min(subject.size(), public_key::size)));
  const auto listed = gateway ? parse_access(subject.subspan(public_key::size)) : std::nullopt;
  if (!listed)
    return std::nullopt;
  auto stored = read_access(txn, *gateway);
  gateway_update edit{.what = gateway_update::kind::edit, .gateway = *gateway};
  std::size_t size_bytes = 0;
  const auto has_room = [&] {
    return size_bytes < entry_bytes && edit.puts.size() + edit.erasures.size() < entry_rows;
  };
  for (const auto& [place, parts] : stored.rows)
    if (has_room() && !listed->contains(place))
      edit.erasures.push_back({place.first, place.second, 0, parts.front().index});
  for (const auto& [place, parts] : *listed) {
    const auto& present = stored.rows[place];
    // A value is empty if its entry was redacted before the node that wrote the list received it.
    if (!has_room() || !stored.owners.contains(place.first) || parts.front().value.empty() ||
        std::ranges::equal(parts, present, {}, &gateway_row::value, &gateway_row::value))
      continue;
    for (const auto& each : parts) {
      edit.puts.emplace_back(each).index = present.empty() ? log_index{} : present.front().index;
      size_bytes += each.value.size();
    }
  }
  return edit.puts.empty() && edit.erasures.empty() ? std::nullopt : std::optional{gateway_updated_entry(edit)};
}

} // namespace signet::storage
