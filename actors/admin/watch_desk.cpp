#include "actors/admin/watch_desk.hpp"

#include "actors/replica/propose_and_wait.hpp"
#include "messages/entries/entries.hpp"
#include "messages/util/json_input.hpp"
#include "storage/views/read.hpp"

#include <nlohmann/json.hpp>
#include <thread>

namespace signet {
namespace {
using namespace std::chrono_literals;
using nlohmann::json;

constexpr std::uint64_t day_ms = 86'400'000;

json list(const watch_desk& desk) {
  auto out = json::array();
  const auto now = desk.clock->wall();
  for (const auto& [who, row] : storage::read_watchers(desk.store->read()))
    out.push_back({{"who", who.hex()},
                   {"watches", row.ends > now},
                   {"ends_ms", value(row.ends) == 0 ? json() : json(value(row.ends))},
                   {"index", value(row.index)},
                   {"node_key", row.node.hex()}});
  return out;
}

/// `ends` 0: revokes, also when the disk is nearly full. This node may hear of the newest word about a watcher a moment after the
/// others.
result<json> say(const watch_desk& desk, const permalink& who, wall_ms ends) {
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
      return fail(ec::not_leader, "no cluster is founded yet");
    what.signature = desk.key->sign(label::grant, grant_content(*cluster, what));
    const auto answer = propose_and_wait(*desk.system, desk.replica, watch_granted_entry(what), revokes);
    if (!answer)
      return tl::make_unexpected(answer.error());
    if (answer->code == ec::ok)
      return json{{"who", who.hex()}, {"ends_ms", revokes ? json() : json(value(ends))}, {"index", value(answer->index)}};
    if (answer->code == ec::unknown_identity)
      return fail(answer->code, "who is to watch must be known to the cluster; next, where their keys are: signet id publish NAME");
    if (answer->code == ec::not_found)
      return fail(answer->code, "they were never allowed to watch; signet monitor list names who was");
    if (answer->code != ec::version_conflict || tries == 20)
      return fail(answer->code, "nothing was changed; look at signet monitor list, then give the same command again");
  }
}

} // namespace

result<std::string> watch_desk::answer(const std::string& request) const {
  const auto asked = parse_json(request);
  if (!asked.is_object())
    return fail(ec::configuration, "the request is no JSON object");
  try {
    const auto what = asked.value("do", std::string{});
    if (what == "list")
      return list(*this).dump();
    const auto who = permalink::parse(asked.value("who", std::string{}));
    if (!who)
      return fail(ec::configuration, "name the watcher by permalink");
    const auto days = asked.value("days", std::uint64_t{0});
    if (what != "revoke" && (what != "grant" || days == 0 || days > grant_days_max))
      return fail(ec::configuration, "there are list, revoke, and grant for 1 to " + std::to_string(grant_days_max) + " days");
    return say(*this, *who, what == "revoke" ? wall_ms{} : wall_ms{value(clock->wall()) + days * day_ms}).map([](const json& done) {
      return done.dump();
    });
  } catch (const json::exception&) {
    return fail(ec::configuration, "a field of the request has the wrong type");
  }
}

} // namespace signet
