#pragma once
// session_reads over LMDB: one short read transaction, opened when the first question comes and ended with release().

#include "actors/session/ports.hpp"
#include "actors/delivery/unwritten.hpp"
#include "storage/lmdb/environment.hpp"

#include <functional>

namespace signet {

/// Belongs to one actor; between release() and the next question it holds nothing, so the thread may change.
class stored_reads final : public session_reads {
public:
  /// `doubted`: see session_reads::doubted_time(); empty: the node goes by the machine's clock.
  explicit stored_reads(const storage::environment& disk, std::function<wall_ms()> doubted = {}, const unwritten* beside = nullptr)
    : disk_{disk}, doubted_{std::move(doubted)}, beside_{beside} {}
  void release() { txn_.reset(); }

  std::optional<key_standing> find_key(const public_key& key) override;
  std::optional<wall_ms> find_invitation_expiry(const permalink& who, const public_key& key, wall_ms now) override;
  std::optional<session_standing> find_session(const permalink& identity, const std::string& client_id) override;
  connection_standing find_standing(const session_key& of) override;
  inbox_position cursor_of(const permalink& identity, const public_key& device) override;
  inbox_position inbox_end(const permalink& identity) override;
  std::optional<pulled> pull(const permalink& identity, inbox_position first, inbox_position last,
                             std::size_t payload_bytes_max) override;
  inbox_position last_within(const permalink& identity, inbox_position first, std::size_t size_bytes) override;
  std::optional<identity_chain> chain_of(const permalink& who) override;
  std::optional<permalink> owner_of(const signet::link& version) override;
  wall_ms watches_until(const permalink& who) override;
  bool admits(const permalink& who, const digest& invitation, wall_ms now) override;
  bool is_banned(const permalink& who) override;
  bool is_authorized_gateway(const public_key& key) override;
  std::vector<voucher> vouchers(wall_ms now) override;
  std::expected<std::optional<retention_command>, ec> settle(retention_command command) override;
  bool is_pruned(log_index index) override;
  bool is_spent(const public_key& device, const token_nonce& nonce) override;
  wall_ms doubted_time() override { return doubted_ ? doubted_() : wall_ms{}; }

private:
  const storage::read_txn& txn();
  const storage::environment& disk_;
  std::function<wall_ms()> doubted_;
  const unwritten* beside_;
  std::optional<storage::read_txn> txn_;
  struct known_standing {
    session_key of;
    storage::store_version version;
    connection_standing found;
  };
  std::optional<known_standing> known_;
};

} // namespace signet
