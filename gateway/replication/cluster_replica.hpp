#pragma once
// The holder's side of the lease. It turns the changes of its store into numbered saves, sends them until the cluster
// has them, and knows for how long it may serve. It has no thread.

#include "clients/cpp/runtime.hpp"
#include "gateway/replication/row_codec.hpp"
#include "gateway/store/store.hpp"

#include <deque>

namespace signet::gateway {

/// A holder serves for this long after it has seen its lease unchallenged, and a standby waits as long for the answer
/// to a challenge. Safety does not depend on it.
inline constexpr std::chrono::seconds lease_period{4};

using slot_owners = std::map<account_id, permalink>;
/// Puts the rows of the cluster into a store. With an epoch, it fails unless the lease stays in it.
result<slot_owners> load_state(state_link& link, const row_codec& codec, std::optional<std::uint64_t> epoch,
                               storage::environment& into);

class cluster_replica final : public store_replica, public std::enable_shared_from_this<cluster_replica> {
public:
  /// `claimed` is the answer to the claim. The references must outlive it.
  cluster_replica(state_link& link, const row_codec& codec, const admin::gateway_status& claimed);

  // For the thread that writes the store.
  status load(storage::environment& into);
  void changes(const storage::read_txn& txn, storage::table_ref where, bytes_view key,
               std::optional<bytes_view> to) override;
  /// Adds a row to the next save. The row of an account in `accounts` must not come in a later save than its others.
  void record(storage::table_ref where, bytes_view key, std::optional<bytes_view> to);
  void save(std::vector<std::function<void()>> on_durable, bool precedes_batch) override;

  /// For one other thread, several times in a lease period. It answers challenges, and repeats saves that have failed.
  result<admin::gateway_status> renew();
  status release();

  // For any thread.
  bool has_unconfirmed() const override { return has_unconfirmed_; }
  bool is_cluster_full() const override { return client_core::in({}) < full_until_.load(); }
  /// Once it is false, it stays so.
  bool is_current() const override;
  /// Whether it has renewed its lease a moment ago.
  bool is_responsive() const;
  /// Why it is not current.
  std::string_view loss() const;

private:
  struct pending_save {
    std::uint64_t sequence;
    bytes entry;
    std::vector<std::function<void()>> on_durable{};
  };

  void put(storage::table_ref, bytes_view, bytes_view) override {}
  void erased(storage::table_ref, bytes_view) override {}
  gateway_update update(gateway_update::kind what) const;
  std::vector<gateway_update> encode_changes();
  void post(const bytes& entry, gateway_frame::kind as = gateway_frame::kind::write);
  void take(const admin::gateway_status& now);

  state_link& link_;
  const row_codec& codec_;
  const admin::gateway_status claimed_;
  slot_owners owners_; // also of accounts whose row has gone
  std::map<std::pair<std::uint8_t, bytes>, std::optional<bytes>> changed_;

  std::mutex mutex_; // for the next two
  std::uint64_t sequence_;
  std::deque<pending_save> pending_;

  std::atomic<client_core::deadline> renewed_, full_until_{};
  std::atomic<bool> has_unconfirmed_{false}, must_repeat_{false}, is_taken_over_{false}, is_restored_{false};
};

} // namespace signet::gateway
