#include "actors/admin/watch_desk.hpp"

#include "actors/replica/propose_and_wait.hpp"
#include "messages/admin/dispatcher.hpp"
#include "messages/admin/watchers.hpp"
#include "messages/entries/entries.hpp"
#include "storage/views/level.hpp"
#include "storage/views/read.hpp"
#include "storage/views/watchers.hpp"

#include <thread>

namespace signet {
namespace {
using namespace std::chrono_literals;

constexpr std::uint64_t day_ms = 86'400'000;

admin::watchers::permission permission_of(const storage::bot_grant_key& which, const storage::bot_grant_row& row) {
  const auto ends = value(row.standing.ends);
  admin::watchers::permission out{which.who.hex(), ends == 0 ? nullable<std::uint64_t>{} : ends, value(row.standing.index)};
  if (!which.bot.empty()) {
    out.bot = which.bot;
    out.role = row.may_change ? admin::watchers::full_role : admin::watchers::read_role;
  }
  return out;
}

std::vector<admin::watchers::watcher> list(const watch_desk& desk) {
  std::vector<admin::watchers::watcher> out;
  const auto txn = desk.store->read();
  const auto add = [&, now = desk.clock->wall()](const storage::bot_grant_key& which, const storage::bot_grant_row& row) {
    out.push_back({.granted = permission_of(which, row), .watches = row.standing.ends > now, .node_key = row.standing.node.hex()});
  };
  for (const auto& [who, row] : storage::read_watchers(txn))
    add({who, {}}, {row});
  for (const auto& [which, row] : storage::read_bot_grants(txn))
    add(which, row);
  return out;
}

/// `ends` 0: revokes, also when the disk is nearly full. This node may hear of the newest word about a watcher a moment after the
/// others.
result<admin::watchers::permission> say(const watch_desk& desk, const std::string& watcher, wall_ms ends,
                                        const std::string& bot, bool may_change = false) {
  const auto named = permalink::parse(watcher);
  if (!named)
    return fail(ec::configuration, "specify the watcher by permalink");
  const auto& who = *named;
  const bool revokes = value(ends) == 0;
  for (int tries = 0;; ++tries, std::this_thread::sleep_for(100ms)) {
    watch_grant what{who, ends, 1, desk.key->public_half(), {}, bot, may_change};
    std::optional<cluster_id> cluster;
    {
      const auto txn = desk.store->read();
      cluster = storage::find_cluster(txn);
      if (!bot.empty() && storage::find_level(txn) < storage::level_of_operators)
        return fail(ec::configuration, "grants for bots need cluster feature level 5; finish the rolling upgrade first");
      if (const auto found = storage::find_grant(txn, {who, bot}))
        what.step = found->standing.step + 1;
    }
    if (!cluster)
      return fail(ec::not_leader, "the cluster is not bootstrapped yet");
    what.signature = desk.key->sign(label::grant, grant_content(*cluster, what));
    const auto answer = propose_and_wait(*desk.system, desk.replica, watch_granted_entry(what), revokes);
    if (!answer)
      return std::unexpected(answer.error());
    if (answer->code == ec::ok)
      return permission_of({who, bot}, {{ends, what.step, what.node, answer->index}, may_change});
    if (answer->code == ec::unknown_identity)
      return fail(answer->code, "the watcher's identity is not published in this cluster; on the machine that has its keys, run: "
                                "signet id publish NAME");
    if (answer->code == ec::not_found)
      return fail(answer->code, "this identity has never had such a grant; signet monitor list shows the grants");
    if (answer->code != ec::version_conflict || tries == 20)
      return fail(answer->code, "nothing was changed; check signet monitor list, then repeat the command");
  }
}

result<admin::watchers::permission> grant(const watch_desk& desk, const admin::watchers::grant_request& asked) {
  if (asked.days == 0 || asked.days > grant_days_max)
    return fail(ec::configuration, "a grant must last 1 to " + std::to_string(grant_days_max) + " days");
  const bool may_change = asked.role == admin::watchers::full_role;
  if (asked.bot.empty() ? !asked.role.empty() : !may_change && asked.role != admin::watchers::read_role)
    return fail(ec::configuration, "a grant for a bot needs the role read or full, and other grants have no role");
  if (asked.bot.size() > bot_name_bytes_max || asked.bot.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") != std::string::npos)
    return fail(ec::configuration, "the name of a bot has 1 to 64 characters from a-z 0-9 - _");
  return say(desk, asked.who, wall_ms{value(desk.clock->wall()) + asked.days * day_ms}, asked.bot, may_change);
}

/// Answers with the last of the grants.
result<admin::watchers::permission> revoke(const watch_desk& desk, const admin::watchers::revoke_request& asked) {
  auto out = say(desk, asked.who, {}, asked.bot);
  if (!asked.bot.empty() || (!out && out.error().code != ec::not_found))
    return out;
  for (const auto& [which, row] : storage::read_bot_grants(desk.store->read(), permalink::parse(asked.who).value()))
    if (out = say(desk, asked.who, {}, which.bot); !out)
      break;
  return out;
}

} // namespace

result<std::string> watch_desk::answer(const std::string& request) const {
  return admin::dispatcher{request}
    .on(admin::watchers::list, list, *this)
    .on(admin::watchers::grant, grant, *this)
    .on(admin::watchers::revoke, revoke, *this)
    .answer();
}

} // namespace signet
