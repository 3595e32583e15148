#include "actors/retention/restore_gate.hpp"

#include "storage/backup/restore_note.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/retention/restores.hpp"
#include "storage/retention/steps.hpp"
#include "storage/views/level.hpp"
#include "storage/views/read.hpp"

#include <spdlog/spdlog.h>

namespace signet {
namespace {

constexpr const char* waits_for_deletion = "wait: the node is deleting what has expired or was erased since the backup";

} // namespace

restore_gate::restore_gate(std::filesystem::path data, std::optional<storage::erasure_list> note,
                           std::shared_ptr<const signing_key> node_key, const storage::environment& store)
    : data_{std::move(data)}, node_key_{std::move(node_key)}, is_closed_{note || storage::is_on_hold(store.read())},
      waits_for_{is_closed_ ? waits_for_deletion : ""} {
  if (note) {
    erasures_ = std::move(note->erasures);
    revocations_ = std::move(note->revoked.all);
  }
}

std::string restore_gate::waits_for() const {
  const std::lock_guard lock{mutex_};
  return waits_for_;
}

std::nullopt_t restore_gate::wait(std::string why, bool is_for_operator) {
  const std::lock_guard lock{mutex_};
  waits_for_ = std::move(why);
  awaits_operator_ = is_for_operator;
  return std::nullopt;
}

/// A revocation is refused if the restored log contradicts it, which only another history of the cluster can do.
void restore_gate::take_result(ec code) {
  if (erasures_done_ < erasures_.size()) {
    if (code == ec::ok)
      erasures_done_ = std::min(erasures_.size(), erasures_done_ + deletions_per_entry_max);
  } else if (code != ec::ok) {
    spdlog::warn("revocation_refused code={} next=\"check signet member list\"", name(code));
    ++revocations_done_;
  }
}

/// A node that starts after the hold must not repeat a ban that an operator has lifted since.
std::optional<bytes> restore_gate::find_next_entry(const storage::read_txn& txn, bool is_on_hold) {
  if (erasures_done_ < erasures_.size())
    return erasures_restored_entry(std::span{erasures_}.subspan(
        erasures_done_, std::min(erasures_.size() - erasures_done_, deletions_per_entry_max)));
  for (; is_on_hold && revocations_done_ < revocations_.size(); ++revocations_done_)
    if (auto entry = storage::next_entry_for(txn, revocations_[revocations_done_], *node_key_))
      return entry;
  return std::nullopt;
}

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
  const bool is_on_hold = storage::is_on_hold(txn);
  if (!is_on_hold && value(until_) == 0)
    until_ = clock.wall();
  auto entry = find_next_entry(txn, is_on_hold);
  if (!entry)
    (void)copies_.step(txn);
  if (entry || copies_.complete_up_to() < restored ||
      storage::is_step_due(txn, is_on_hold ? before_any_expiry : until_)) {
    wait(waits_for_deletion);
    return entry;
  }
  if (is_on_hold)
    return wait("if this copy replaces the original cluster, run: signet cluster go-live --data " +
                    std::filesystem::absolute(data_).string(),
                true);
  storage::remove_restore_note(data_);
  spdlog::info("restore_finished erasures={}", erasures_.size());
  is_closed_ = false;
  return wait({});
}

} // namespace signet
