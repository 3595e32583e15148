#include "storage/views/gateways.hpp"

#include "storage/views/applying.hpp"

#include <nlohmann/json.hpp>

namespace signet::storage {
namespace {

constexpr const char* gateways_name = "gateways";

ec change_gateway(write_txn& txn, const gateway_change& what) {
  auto keys = read_gateways(txn);
  if (std::erase(keys, what.key) == 0 && !what.is_authorized)
    return ec::not_found;
  if (what.is_authorized)
    keys.push_back(what.key);
  if (keys.size() > gateways_max)
    return ec::quota;
  bytes row;
  for (const auto& each : keys)
    append(row, each.view());
  put<table::state>(txn, {gateways_name}, {row});
  return ec::ok;
}

} // namespace

std::vector<public_key> read_gateways(const read_txn& txn) {
  std::vector<public_key> out;
  const auto row = get<table::state>(txn, {gateways_name});
  for (std::size_t at = 0; row && at + public_key::size <= row->raw.size(); at += public_key::size)
    out.push_back(public_key::from(bytes_view{row->raw}.subspan(at, public_key::size)).value());
  return out;
}

void apply_gateway_changed(applying& at, const gateway_change& what, entry_result& out) {
  out.code = change_gateway(at.txn, what);
}

void describe_gateway_changed(nlohmann::json& out, const gateway_change& what, const describe_context&) {
  out["key"] = what.key.hex();
  out["authorized"] = what.is_authorized;
}

} // namespace signet::storage
