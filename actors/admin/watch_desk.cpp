#include "actors/admin/watch_desk.hpp"

#include "actors/replica/propose_and_wait.hpp"
#include "messages/admin/dispatcher.hpp"
#include "messages/admin/watchers.hpp"
#include "messages/entries/entries.hpp"
#include "storage/views/read.hpp"

#include <thread>

namespace signet {
namespace {
using namespace std::chrono_literals;

constexpr std::uint64_t day_ms = 86'400'000;

admin::watchers::permission permission_of(const permalink& who, wall_ms ends, log_index index) {
  return {.who = who.hex(), .ends_ms = value(ends) == 0 ? nullable<std::uint64_t>{} : value(ends), .index = value(index)};
}

std::vector<admin::watchers::watcher> list(const watch_desk& desk) {
  std::vector<admin::watchers::watcher> out;
  const auto now = desk.clock->wall();
  for (const auto& [who, row] : storage::read_watchers(desk.store->read()))
    out.push_back({.granted = permission_of(who, row.ends, row.index), .watches = row.ends > now, .node_key = row.node.hex()});
  return out;
}

/// `ends` 0: revokes, also when the disk is nearly full. This node may hear of the newest word about a watcher a moment after the
/// others.
result<admin::watchers::permission> say(const watch_desk& desk, const std::string& watcher, wall_ms ends) {
  const auto named = permalink::parse(watcher);
  if (!named)
    return fail(ec::configuration, "specify the watcher by permalink");
  const auto& who = *named;
  const bool revokes = value(ends) == 0;
  for (int tries = 0;; ++tries, std::this_thread::sleep_for(100ms)) {
    watch_grant what{who, ends, 1, desk.key->public_half(), {}};
    std::optional<cluster_id> cluster;
    {
      const auto txn = desk.store->read();
      cluster = storage::find_cluster(txn);
      if (const auto standing = storage::find_watcher(txn, who))
        what.step = standing->step + 1;
    }
    if (!cluster)
      return fail(ec::not_leader, "the cluster is not bootstrapped yet");
    what.signature = desk.key->sign(label::grant, grant_content(*cluster, what));
    const auto answer = propose_and_wait(*desk.system, desk.replica, watch_granted_entry(what), revokes);
    if (!answer)
      return std::unexpected(answer.error());
    if (answer->code == ec::ok)
      return permission_of(who, ends, answer->index);
    if (answer->code == ec::unknown_identity)
      return fail(answer->code, "the watcher's identity is not published in this cluster; on the machine that has its keys, run: "
                                "signet id publish NAME");
    if (answer->code == ec::not_found)
      return fail(answer->code, "this identity has never had a monitoring grant; signet monitor list shows the grants");
    if (answer->code != ec::version_conflict || tries == 20)
      return fail(answer->code, "nothing was changed; check signet monitor list, then repeat the command");
  }
}

result<admin::watchers::permission> grant(const watch_desk& desk, const admin::watchers::grant_request& asked) {
  if (asked.days == 0 || asked.days > grant_days_max)
    return fail(ec::configuration, "a grant must last 1 to " + std::to_string(grant_days_max) + " days");
  return say(desk, asked.who, wall_ms{value(desk.clock->wall()) + asked.days * day_ms});
}

} // namespace

result<std::string> watch_desk::answer(const std::string& request) const {
  return admin::dispatcher{request}
    .on(admin::watchers::list, list, *this)
    .on(admin::watchers::grant, grant, *this)
    .on(admin::watchers::revoke, [&](const auto& asked) { return say(*this, asked.who, wall_ms{}); })
    .answer();
}

} // namespace signet
