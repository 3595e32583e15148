#include "actors/admin/restore_route.hpp"

#include "actors/admin/node_status.hpp"
#include "actors/replica/propose_and_wait.hpp"
#include "actors/retention/restore_gate.hpp"
#include "messages/admin/dispatcher.hpp"
#include "messages/admin/restore.hpp"
#include "messages/util/typed_values.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/retention/restores.hpp"
#include "storage/setup/bucket_variables.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/file_bucket.hpp"

#include <caf/actor_cast.hpp>
#include <spdlog/spdlog.h>

namespace signet {
namespace {

/// No client is served on hold, so a message behind the restored log has come from a node with a longer one.
bool has_adopted_messages(const storage::read_txn& txn) {
  const auto restored = value(storage::find_restored(txn).value_or(log_index{}));
  for (auto index = value(storage::read_applied(txn).index); index > restored; --index)
    if (storage::read_past(txn, log_index{index}).entry.kind == entry_kind::batch_accepted)
      return true;
  return false;
}

status check_same_restore(const storage::read_txn& txn) {
  if (!has_adopted_messages(txn))
    return {};
  return fail_explained(ec::unavailable,
                        "another node was restored to a later time than this one, and the cluster now has its later "
                        "messages. Restore all nodes again with the same --until. To keep those messages instead, run "
                        "this command on that node");
}

/// A node that is behind may not know that another one has ended the hold. A second event would undo the takeover.
std::string find_obstacle_to_going_live(const running_node& at) {
  if (!at.restored.awaits_operator())
    return at.restored.waits_for();
  const auto committed = query_replica(at).committed_index;
  return value(storage::read_applied(at.store.read()).index) < committed ? "wait: this node is catching up" : "";
}

std::vector<admin::restore::waiting_bot> list_waiting_bots(const storage::read_txn& txn, wall_ms now) {
  using admin::restore::counted_max;
  std::vector<admin::restore::waiting_bot> out;
  for (const auto& [bot, row] : storage::read_bots(txn))
    if (value(row.release) != 0 && !row.paused)
      out.push_back({row.name, storage::read_due_timers(txn, bot, std::nullopt, now, counted_max).size(),
                     storage::read_users_waiting(txn, bot, {}, counted_max).size()});
  return out;
}

result<admin::restore::plan> plan_going_live(const running_node& at) {
  admin::restore::plan out{.waits_for = find_obstacle_to_going_live(at)};
  const auto txn = at.store.read();
  if (!storage::is_on_hold(txn))
    return admin::restore::plan{};
  if (auto same = check_same_restore(txn); !same)
    return std::unexpected(same.error());
  out.on_hold = true;
  out.restored_to_ms = value(storage::time_of_restored_backup(txn).value_or(wall_ms{}));
  out.bots = list_waiting_bots(txn, at.clock.wall());
  for (const auto rules = storage::read_retention(txn).rules; const auto& [rule, ttl] : ttl_fields)
    if (rules.*ttl != 0 && rules.*ttl != ttl_forever)
      out.retention[std::string{rule}] = span_text(rules.*ttl);
  if (!at.settings.backup.location.empty())
    out.locations.push_back(at.settings.backup.location);
  if (const auto files = storage::read_file_bucket(txn);
      files.is_in_use || txn.count(storage::table::file_objects::ref) > 0)
    out.locations.push_back(files.location);
  out.variables = bucket_variables(at.settings.s3, {});
  out.key_file = at.settings.storage.key_file;
  return out;
}

result<empty_object> end_hold(const running_node& at) {
  const auto obstacle = find_obstacle_to_going_live(at);
  if (!storage::is_on_hold(at.store.read()))
    return empty_object{};
  if (!obstacle.empty())
    return fail(ec::not_leader, "the cluster cannot go live yet; " + obstacle);
  if (const auto same = check_same_restore(at.store.read()); !same)
    return std::unexpected(same.error());
  const auto event = storage::make_restore_event(at.store.read());
  const auto replica = caf::actor_cast<replica_actor>(at.child("replica"));
  return propose_and_wait(at.system, replica, security_events_entry({&event, 1}), true).transform([](const auto& done) {
    spdlog::info("hold_ended index={}", value(done.index));
    return empty_object{};
  });
}

} // namespace

result<std::string> handle_restore(const running_node& at, const std::string& body) {
  return admin::dispatcher{body}
      .on(admin::restore::show, plan_going_live, at)
      .on(admin::restore::go_live, end_hold, at)
      .answer();
}

} // namespace signet
