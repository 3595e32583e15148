#include "storage/retention/device_invitations.hpp"

#include "messages/envelope/key_lifetimes.hpp"
#include "messages/envelope/reader.hpp"
#include "storage/retention/restores.hpp"

namespace signet::storage {
namespace {

/// A client that announces no key uses its invitation by reading or by sending.
bool has_read_or_sent(const read_txn& txn, const permalink& who, const public_key& key) {
  const auto lane = txn.at_or_after(table::lanes::ref, key.view());
  return value(read_cursor(txn, who, key)) > 0 || (lane && decode_key<table::lanes>(*lane).lane.signer == key);
}

} // namespace

std::optional<wall_ms> find_invitation_expiry(const read_txn& txn, const permalink& who, const public_key& key,
                                              wall_ms now) {
  const auto row = get<table::readers>(txn, {who, key});
  const auto record = row ? parse_reader(row->raw) : std::nullopt;
  const auto lifetime_ms = record ? invitation_lifetime_ms(record->reads) : 0;
  if (!record || lifetime_ms == 0 || has_read_or_sent(txn, who, key))
    return std::nullopt;
  return expiry_after_restores(txn, wall_ms{value(record->time) + lifetime_ms}, lifetime_ms, now);
}

bool is_expired_invitation(const read_txn& txn, const permalink& who, const public_key& key, wall_ms now) {
  const auto expiry = find_invitation_expiry(txn, who, key, now);
  return expiry && *expiry <= now;
}

} // namespace signet::storage
