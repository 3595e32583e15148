#include "storage/views/push_subscriptions.hpp"

#include "storage/views/applying.hpp"
#include "storage/views/roster.hpp"

#include <nlohmann/json.hpp>

namespace signet::storage {
namespace {

ec validate_push_change(const read_txn& txn, const push_change& what) {
  if (value(what.only_if) != 0) {
    const auto current = get<table::push_subscriptions>(txn, {what.who, what.device});
    return current && current->index == what.only_if ? ec::ok : ec::version_conflict;
  }
  return read_person(txn, what.who).banned ? ec::banned : judge_key(txn, what.who, what.device, key_purpose::sign);
}

} // namespace

std::vector<public_key> read_push_devices(const read_txn& txn, const permalink& who) {
  std::vector<public_key> out;
  scan<table::push_subscriptions>(txn, who.view(), [&](const cursor_key& key, const push_row&) {
    if (key.identity == who)
      out.push_back(key.device);
    return key.identity == who;
  });
  return out;
}

void end_push_subscriptions(applying& at, const permalink& who, std::span<const public_key> devices) {
  for (const auto& device : devices)
    if (const auto current = get<table::push_subscriptions>(at.txn, {who, device})) {
      erase<table::push_subscriptions>(at.txn, {who, device});
      at.ended_items.emplace_back(current->index, 0);
    }
}

void apply_push_changed(applying& at, const push_change& what, entry_result& out) {
  out.code = validate_push_change(at.txn, what);
  if (out.code == ec::ok)
    end_push_subscriptions(at, what.who, {&what.device, 1});
  if (!what.is_subscribed)
    return;
  if (out.code == ec::ok)
    put<table::push_subscriptions>(at.txn, {what.who, what.device},
                                   {at.index, wall_ms{value(at.now) + push_subscription_ttl_ms}, what.secret});
  else
    at.ended_items.emplace_back(at.index, 0);
}

void describe_push_changed(nlohmann::json& out, const push_change& what, const describe_context&) {
  out["who"] = what.who.hex();
  out["device_key"] = what.device.hex();
  out["subscribed"] = what.is_subscribed;
  out["secret_bytes"] = what.secret.size();
}

} // namespace signet::storage
