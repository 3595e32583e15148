#include "actors/retention/restore_gate.hpp"

#include "storage/backup/restore_note.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/retention/steps.hpp"
#include "storage/views/level.hpp"
#include "storage/views/read.hpp"

#include <spdlog/spdlog.h>

namespace signet {
namespace {

constexpr const char* waits_for_deletion = "wait: the node is deleting what has expired or was erased since the backup";

} // namespace

restore_gate::restore_gate(std::filesystem::path data, std::optional<storage::erasure_list> note)
    : data_{std::move(data)}, erasures_{note ? std::move(note->erasures) : std::vector<erasure>{}},
      is_closed_{note.has_value()}, waits_for_{note ? waits_for_deletion : ""} {}

std::string restore_gate::waits_for() const {
  const std::lock_guard lock{mutex_};
  return waits_for_;
}

std::nullopt_t restore_gate::wait(std::string why) {
  const std::lock_guard lock{mutex_};
  waits_for_ = std::move(why);
  return std::nullopt;
}

void restore_gate::applied() { erasures_done_ = std::min(erasures_.size(), erasures_done_ + deletions_per_entry_max); }

std::optional<bytes> restore_gate::step(const storage::read_txn& txn, node_clock& clock, bool has_majority) {
  const auto restored = storage::find_restored(txn).value_or(log_index{});
  // The first entry of a new term commits what the backup held beyond its applied state.
  if (!has_majority || clock.awaits_majority() || storage::read_applied(txn).index <= restored)
    return wait("start the other restored nodes: a majority must be running");
  if (storage::find_level(txn) < storage::level_served_min)
    return wait("install this release on the leader, which then raises the cluster feature level");
  if (!clock.count_downtime())
    return wait("if the clock of this machine is right: signet clock accept");
  if (clock.awaits_agreement())
    return wait("a majority of the clocks must agree with this node's time; compare them with: signet clock");
  if (value(until_) == 0)
    until_ = clock.wall();
  wait(waits_for_deletion);
  if (erasures_done_ < erasures_.size())
    return erasures_restored_entry(std::span{erasures_}.subspan(
        erasures_done_, std::min(erasures_.size() - erasures_done_, deletions_per_entry_max)));
  (void)copies_.step(txn);
  if (copies_.complete_up_to() < restored || storage::is_step_due(txn, until_))
    return std::nullopt;
  storage::remove_restore_note(data_);
  spdlog::info("restore_finished erasures={}", erasures_.size());
  is_closed_ = false;
  return wait({});
}

} // namespace signet
