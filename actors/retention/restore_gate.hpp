#pragma once
// RESTORE GATE: a restored store holds what has expired or was erased since its backup. Until that is deleted again,
// the node lets no client in and runs no bot. The reaper steps the gate; any thread may ask whether it is closed.

#include "actors/clock/node_clock.hpp"
#include "storage/backup/erasure_list.hpp"
#include "storage/retention/copy_search.hpp"

#include <mutex>

namespace signet {

class restore_gate {
public:
  /// Closed if `note` has a value: see storage/backup/restore_note.hpp.
  restore_gate(std::filesystem::path data, std::optional<storage::erasure_list> note);

  bool is_closed() const { return is_closed_; }
  /// A sentence for the operator; empty if the gate is open.
  std::string waits_for() const;

  /// Opens the gate if everything is done. Returns an entry to propose, after which applied() is due.
  std::optional<bytes> step(const storage::read_txn& txn, node_clock& clock, bool has_majority);
  void applied();

private:
  std::nullopt_t wait(std::string why);

  const std::filesystem::path data_;
  std::vector<erasure> erasures_;
  std::size_t erasures_done_ = 0;
  storage::copy_search copies_;
  wall_ms until_{}; // what was over at this time must be gone
  std::atomic<bool> is_closed_;
  mutable std::mutex mutex_;
  std::string waits_for_;
};

} // namespace signet
