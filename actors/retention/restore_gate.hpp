#pragma once
// RESTORE GATE: a restored node lets no client in and runs no bot until three things have happened, in this order:
// what was erased or revoked since its backup is so again, an operator has ended the hold, and what has expired is
// deleted. The reaper steps the gate; any thread may ask about it.

#include "actors/clock/node_clock.hpp"
#include "storage/backup/erasure_list.hpp"
#include "storage/retention/copy_search.hpp"

#include <mutex>

namespace signet {

/// A step of retention with this time finishes erasures, and lets nothing expire.
inline constexpr wall_ms before_any_expiry{1};

class restore_gate {
public:
  /// Closed if the store is on hold or `note` has a value: see storage/backup/restore_note.hpp.
  restore_gate(std::filesystem::path data, std::optional<storage::erasure_list> note,
               std::shared_ptr<const signing_key> node_key, const storage::environment& store);

  bool is_closed() const { return is_closed_; }
  /// Whether only signet cluster go-live is missing.
  bool awaits_operator() const { return awaits_operator_; }
  /// A sentence for the operator; empty if the gate is open.
  std::string waits_for() const;

  /// Opens the gate if everything is done. Returns an entry to propose, whose code is then given to take_result().
  std::optional<bytes> step(const storage::read_txn& txn, node_clock& clock, bool has_majority);
  void take_result(ec code);

private:
  std::nullopt_t wait(std::string why, bool is_for_operator = false);
  std::optional<bytes> find_next_entry(const storage::read_txn& txn, bool is_on_hold);

  const std::filesystem::path data_;
  const std::shared_ptr<const signing_key> node_key_;
  std::vector<erasure> erasures_;
  std::vector<storage::revocation> revocations_;
  std::size_t erasures_done_ = 0, revocations_done_ = 0;
  storage::copy_search copies_;
  wall_ms until_{}; // what was over at this time must be gone
  std::atomic<bool> is_closed_, awaits_operator_{false};
  mutable std::mutex mutex_;
  std::string waits_for_;
};

} // namespace signet
