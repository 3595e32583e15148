#pragma once
// What the lane gate asks, answered by the views.

#include "actors/sender/lane_gate.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/views/quota.hpp"
#include "storage/views/read.hpp"

namespace signet {

/// The applied state, through one short read transaction.
class applied_lanes final : public lane_lookup {
public:
  explicit applied_lanes(const storage::read_txn& txn, const storage::allowance* may = nullptr)
      : txn_{txn}, may_{may} {}
  lane_tail tail(const lane_id& lane) override {
    auto found = storage::read_lane(txn_, lane);
    return {found.n, found.link};
  }
  storage::standing_message standing(const lane_id& lane, lane_number n) override {
    return storage::find_message(txn_, lane, n).value_or(storage::standing_message{});
  }
  bool recipient_known(const permalink& who) override {
    return storage::find_identity(txn_, who) && !storage::is_erased(txn_, who);
  }
  bool is_over_quota(const permalink& who) override {
    return may_ && (!may_->used_up().empty() || !may_->used_up_at(who).empty());
  }
  bool fork_known(const lane_id& lane, lane_number n, const link& refused) override {
    return storage::get<storage::table::forks>(txn_, {lane, n, refused}).has_value();
  }
  bool is_complete() override {
    if (!complete_)
      complete_ = storage::holds_all_that_is_committed(txn_);
    return *complete_;
  }

private:
  const storage::read_txn& txn_;
  const storage::allowance* may_;
  std::optional<bool> complete_;
};

} // namespace signet
