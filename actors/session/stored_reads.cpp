#include "actors/session/stored_reads.hpp"

#include "actors/delivery/puller.hpp"
#include "storage/retention/device_invitations.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/read.hpp"
#include "storage/views/roster.hpp"
#include "storage/views/gateways.hpp"
#include "storage/views/vouchers.hpp"

namespace signet {

const storage::read_txn& stored_reads::txn() {
  if (!txn_)
    txn_.emplace(disk_.read());
  return *txn_;
}

std::optional<key_standing> stored_reads::find_key(const public_key& key) {
  const auto row = storage::find_key(txn(), key);
  if (!row)
    return std::nullopt;
  return key_standing{row->identity, row->purpose == key_purpose::sign, !row->stands(), storage::read_person(txn(), row->identity).banned};
}

std::optional<wall_ms> stored_reads::find_invitation_expiry(const permalink& who, const public_key& key, wall_ms now) {
  return storage::find_invitation_expiry(txn(), who, key, now);
}

std::optional<session_standing> stored_reads::find_session(const permalink& identity, const std::string& client_id) {
  const auto row = storage::find_session(txn(), identity, client_id);
  return row ? std::optional{session_standing{row->epoch, row->expires}} : std::nullopt;
}

// It is asked for every packet, and the two tables seldom change. The row that holds a ban changes with every message,
// but a ban also erases the person's session rows. So the answer is kept only while there is such a row.
connection_standing stored_reads::find_standing(const session_key& of) {
  if (known_ && known_->of == of && disk_.is_unchanged(storage::table::sessions::ref, known_->version) &&
      disk_.is_unchanged(storage::table::keys::ref, known_->version))
    return known_->found;
  const auto found = session_reads::find_standing(of);
  known_.reset();
  if (found.row && found.key && !found.key->banned)
    known_ = known_standing{of, txn().version(), found};
  return found;
}

inbox_position stored_reads::cursor_of(const permalink& identity, const public_key& device) {
  return std::max(storage::read_cursor(txn(), identity, device), beside_ ? beside_->cursor_of(device) : inbox_position{});
}

inbox_position stored_reads::inbox_end(const permalink& identity) { return storage::read_inbox_head(txn(), identity); }

std::optional<pulled> stored_reads::pull(const permalink& identity, inbox_position first, inbox_position last,
                                         std::size_t payload_bytes_max) {
  auto found = pull_inbox(txn(), identity, first, last, payload_bytes_max);
  return found ? std::optional{pulled{std::move(found->payload), found->last}} : std::nullopt;
}

inbox_position stored_reads::last_within(const permalink& identity, inbox_position first, std::size_t size_bytes) {
  const auto slices = storage::read_inbox(txn(), identity, first, batch_messages_max, size_bytes);
  return slices.empty() ? first : inbox_position{value(slices.back().first) + slices.back().leaves.size() - 1};
}

std::optional<identity_chain> stored_reads::chain_of(const permalink& who) {
  auto chain = storage::read_identity_chain(txn(), who);
  if (chain.versions.empty() || !chain.complete)
    return std::nullopt;
  return identity_chain{std::move(chain.versions), chain.index};
}

std::optional<permalink> stored_reads::owner_of(const signet::link& version) {
  const auto row = storage::find_version(txn(), version);
  return row ? std::optional{row->identity} : std::nullopt;
}

bool stored_reads::admits(const permalink& who, const digest& invitation, wall_ms now) {
  return storage::decide_admission(txn(), who, invitation, now) != storage::entrance::refused;
}

bool stored_reads::is_banned(const permalink& who) { return storage::read_person(txn(), who).banned; }

bool stored_reads::is_authorized_gateway(const public_key& key) { return std::ranges::count(storage::read_gateways(txn()), key) > 0; }

std::vector<voucher> stored_reads::vouchers(wall_ms now) { return storage::read_vouchers(txn(), now); }

std::expected<std::optional<retention_command>, ec> stored_reads::settle(retention_command command) { return storage::resolve_erasure(txn(), std::move(command)); }
bool stored_reads::is_pruned(log_index index) { return storage::is_pruned(txn(), index); }

bool stored_reads::is_spent(const public_key& device, const token_nonce& nonce) {
  return storage::get<storage::table::nonces>(txn(), {device, nonce}) || (beside_ && beside_->is_spent(device, nonce));
}

wall_ms stored_reads::watches_until(const permalink& who) {
  const auto row = storage::find_watcher(txn(), who);
  return row ? row->ends : wall_ms{};
}

} // namespace signet
