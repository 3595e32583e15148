#include "storage/views/gateway_state.hpp"

#include "storage/views/applying.hpp"
#include "storage/views/erased.hpp"

#include <nlohmann/json.hpp>

namespace signet::storage {
namespace {

using gateway_rows_found = std::vector<std::pair<gateway_row_key, gateway_value_row>>;

/// How many leading bytes of two keys are equal if they have the same section or owner.
constexpr std::size_t same_section = public_key::size + 1, same_owner = same_section + permalink::size;

gateway_rows_found find_gateway_rows(const read_txn& txn, const gateway_row_key& like, std::size_t prefix_bytes) {
  gateway_rows_found out;
  const auto encoded = encode_key(like);
  const auto prefix = bytes_view{encoded}.first(prefix_bytes);
  txn.scan(table::gateway_rows::ref, prefix, [&](const row& each) {
    if (!as_text(each.key).starts_with(as_text(prefix)))
      return false;
    out.emplace_back(decode_key<table::gateway_rows>(each), decode_value<table::gateway_rows>(each));
    return true;
  });
  return out;
}

void end_gateway_row(applying& at, const gateway_row_key& key, const gateway_value_row& row) {
  erase<table::gateway_rows>(at.txn, key);
  if (row.item != gateway_value_row::staged_erasure)
    at.ended_items.emplace_back(row.index, row.item);
}

/// Ends this part of a value and those that follow it.
void end_gateway_parts(applying& at, gateway_row_key key) {
  for (; const auto row = get<table::gateway_rows>(at.txn, key); ++key.part)
    end_gateway_row(at, key, *row);
}

/// Returns whether there were any.
bool end_gateway_rows(applying& at, const gateway_row_key& like, std::size_t prefix_bytes) {
  const auto found = find_gateway_rows(at.txn, like, prefix_bytes);
  for (const auto& [key, row] : found)
    end_gateway_row(at, key, row);
  return !found.empty();
}

/// The first part of a value replaces all parts of the earlier one.
void store_gateway_row(applying& at, const gateway_row_key& key, const gateway_value_row& row) {
  const bool is_erasure = row.item == gateway_value_row::staged_erasure;
  end_gateway_parts(at, key);
  if (is_erasure && key.section != gateway_section::staged)
    return;
  if (key.owner.is_zero() || !is_erased(at.txn, key.owner))
    put<table::gateway_rows>(at.txn, key, row);
  else if (!is_erasure)
    at.ended_items.emplace_back(row.index, row.item);
}

void store_gateway_rows(applying& at, const gateway_update& what, gateway_section into) {
  for (const auto& each : what.erasures)
    store_gateway_row(at, {what.gateway, into, each.owner, each.name}, {at.index, gateway_value_row::staged_erasure});
  for (std::uint16_t item = 0; const auto& each : what.puts)
    store_gateway_row(at, {what.gateway, into, each.owner, each.name, each.part}, {at.index, item++, each.value});
}

void take_staged_rows(applying& at, const public_key& gateway) {
  for (auto& [key, row] : find_gateway_rows(at.txn, {gateway, gateway_section::staged, {}, {}}, same_section)) {
    erase<table::gateway_rows>(at.txn, key);
    key.section = gateway_section::state;
    store_gateway_row(at, key, row);
  }
}

ec save_gateway_state(applying& at, const gateway_update& what, gateway_lease_row& lease) {
  if (what.sequence != lease.sequence + 1)
    return what.sequence <= lease.sequence ? ec::already_exists : ec::version_conflict;
  ++lease.sequence;
  lease.challenge = {};
  if (!what.has_more)
    take_staged_rows(at, what.gateway);
  store_gateway_rows(at, what, what.has_more ? gateway_section::staged : gateway_section::state);
  return ec::ok;
}

ec edit_gateway_files(applying& at, const gateway_update& what, gateway_lease_row& lease) {
  const auto is_as_expected = [&](const gateway_row& each) {
    const auto row = get<table::gateway_rows>(at.txn, {what.gateway, gateway_section::files, each.owner, each.name});
    return each.index == (row ? row->index : log_index{});
  };
  if (!std::ranges::all_of(what.puts, is_as_expected) || !std::ranges::all_of(what.erasures, is_as_expected))
    return ec::version_conflict;
  store_gateway_rows(at, what, gateway_section::files);
  lease.edited = at.index;
  return ec::ok;
}

ec claim_gateway_lease(applying& at, const gateway_update& what, gateway_lease_row& lease) {
  if (what.holder.empty())
    return ec::malformed;
  if (what.sequence != 0 && what.sequence != value(lease.challenge))
    return ec::version_conflict;
  end_gateway_rows(at, {what.gateway, gateway_section::staged, {}, {}}, same_section);
  lease.epoch = lease.sequence += gateway_saves_in_flight_max + 1;
  lease.challenge = {};
  lease.holder = what.holder;
  return ec::ok;
}

ec update_gateway(applying& at, const gateway_update& what, gateway_lease_row& lease) {
  using enum gateway_update::kind;
  if (what.what == edit)
    return edit_gateway_files(at, what, lease);
  if (what.epoch != lease.epoch || (what.what != claim && lease.holder.empty()))
    return ec::taken_over;
  switch (what.what) {
    case claim: return claim_gateway_lease(at, what, lease);
    case save: return save_gateway_state(at, what, lease);
    case challenge: lease.challenge = value(lease.challenge) == 0 ? at.index : lease.challenge; break;
    case answer: lease.challenge = {}; break;
    case release: lease.holder.clear(); break;
    case edit: std::unreachable();
  }
  return ec::ok;
}

} // namespace

gateway_lease_row read_gateway_lease(const read_txn& txn, const public_key& gateway) {
  return get<table::gateway_leases>(txn, {gateway}).value_or(gateway_lease_row{});
}

bool is_fence_met(const read_txn& txn, gateway_fence fence) {
  bool out = fence.gateway == 0;
  if (!out)
    scan<table::gateway_leases>(txn, {}, [&](const auto&, const gateway_lease_row& lease) {
      const std::uint32_t saves_since = static_cast<std::uint32_t>(lease.sequence) - fence.sequence;
      out = lease.number == fence.gateway && !lease.holder.empty() &&
            saves_since <= std::min<std::uint64_t>(lease.sequence - lease.epoch, INT32_MAX);
      return lease.number != fence.gateway;
    });
  return out;
}

gateway_page read_gateway_rows(const read_txn& txn, const gateway_row_key& after, log_index since,
                               std::size_t size_bytes_max) {
  constexpr std::size_t row_overhead_bytes = 96;
  gateway_page out;
  std::size_t size_bytes = 0;
  scan<table::gateway_rows>(txn, encode_key(after), [&](const gateway_row_key& key, gateway_value_row row) {
    if (key.gateway != after.gateway || key.section != after.section)
      return false;
    if (key == after)
      return true;
    if (row.index <= since)
      row.value.clear();
    size_bytes += row_overhead_bytes + row.value.size();
    out.has_more = !out.rows.empty() && (size_bytes > size_bytes_max || out.rows.size() == gateway_update::rows_max);
    if (!out.has_more)
      out.rows.push_back({key.owner, key.name, key.part, row.index, std::move(row.value)});
    return !out.has_more;
  });
  return out;
}

void erase_gateway_rows_of(applying& at, const permalink& who) {
  std::vector<std::pair<public_key, gateway_lease_row>> leases;
  at.txn.scan(table::gateway_leases::ref, {}, [&](const row& each) {
    leases.emplace_back(public_key::from(each.key).value(), decode_value<table::gateway_leases>(each));
    return true;
  });
  for (auto& [gateway, lease] : leases) {
    end_gateway_rows(at, {gateway, gateway_section::staged, who, {}}, same_owner);
    end_gateway_rows(at, {gateway, gateway_section::state, who, {}}, same_owner);
    lease.edited = at.index;
    if (end_gateway_rows(at, {gateway, gateway_section::files, who, {}}, same_owner))
      put<table::gateway_leases>(at.txn, {gateway}, lease);
  }
}

void apply_gateway_updated(applying& at, const gateway_update& what, entry_result& out) {
  auto lease = read_gateway_lease(at.txn, what.gateway);
  const auto leases = at.txn.count(table::gateway_leases::ref);
  if (lease.number == 0 && leases < UINT16_MAX)
    lease.number = static_cast<std::uint16_t>(leases + 1);
  out.code = lease.number == 0 ? ec::quota : update_gateway(at, what, lease);
  if (out.code == ec::ok)
    return put<table::gateway_leases>(at.txn, {what.gateway}, lease);
  for (std::size_t item = 0; item < what.puts.size(); ++item)
    at.ended_items.emplace_back(at.index, static_cast<std::uint16_t>(item));
}

void describe_gateway_updated(nlohmann::json& out, const gateway_update& what, const describe_context&) {
  constexpr std::array names{"claim", "challenge", "answer", "release", "save", "edit"};
  out["what"] = names.at(std::to_underlying(what.what));
  out["key"] = what.gateway.hex();
  out["epoch"] = what.epoch;
  out["sequence"] = what.sequence;
  out["puts"] = what.puts.size();
  out["erasures"] = what.erasures.size();
}

} // namespace signet::storage
