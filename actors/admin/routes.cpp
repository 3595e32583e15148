#include "actors/admin/routes.hpp"

#include "actors/admin/bot_desk.hpp"
#include "actors/admin/files_route.hpp"
#include "actors/admin/live_settings.hpp"
#include "actors/admin/node_status.hpp"
#include "actors/admin/retention_route.hpp"
#include "actors/admin/roster_route.hpp"
#include "actors/admin/watch_desk.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/links/peering.hpp"
#include "actors/replica/operator_desk.hpp"
#include "actors/supervision/guard.hpp"
#include "messages/util/json_input.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/views/read.hpp"
#include "storage/views/vouchers.hpp"

#include <caf/scoped_actor.hpp>
#include <nlohmann/json.hpp>
#include <spdlog/spdlog.h>

namespace signet {

namespace {

constexpr std::chrono::seconds cluster_request_timeout{8};

result<std::string> handle_bots(const running_node& at, const std::string& text) {
  const auto handle = caf::actor_cast<replica_actor>(at.child("replica"));
  if (!handle)
    return fail(ec::internal, "the replica does not run");
  return bot_desk{&at.system, &at.store, handle, at.settings.keys(), at.child("bots"), &at.trusted}.answer(text);
}

result<std::string> handle_watchers(const running_node& at, const std::string& text) {
  const auto handle = caf::actor_cast<replica_actor>(at.child("replica"));
  if (!handle)
    return fail(ec::internal, "the replica does not run");
  return watch_desk{&at.system, &at.store, handle, &at.key, &at.clock}.answer(text);
}

result<std::string> handle_clock(const running_node& at, const std::string& text) {
  const auto what = parse_json(text);
  const bool accepts = what.is_object() && what.value("do", nlohmann::json()) == "accept";
  return accepts ? at.clock.accept() : fail(ec::configuration, "there is accept");
}

/// The log remembers it: so every node knows how old the newest backup is.
result<std::string> record_backup(const running_node& at, const std::string& text) {
  const auto what = parse_json(text);
  const auto security = at.child("security");
  if (!what.is_object() || !security)
    return fail(security ? ec::malformed : ec::internal, "a backup was to be noted");
  if (what.value("files_missing", std::uint64_t{0}) > 0) // older commands report these, too
    return fail(ec::unavailable, "it lacks files, so it does not count as a backup");
  spdlog::info("backup_taken last_index={}", what.value("index", std::uint64_t{0}));
  caf::scoped_actor self(at.system);
  self->send(security, security_event_seen{std::string(name(security_kind::backup)), {}, {}, {}, {}});
  result<std::string> out = fail(ec::unknown_outcome, "the log takes nothing now");
  self->request(security, drain_timeout, drain_atom_v).receive([&] { out = "{}"; }, [](const caf::error&) {});
  return out;
}

#ifdef SIGNET_TEST_HOOKS
/// {"id": SERVICE}: that actor ends as if it had crashed.
result<std::string> crash_service(const running_node& at, const std::string& text) {
  const auto service = at.services.find(parse_json(text).value("id", ""));
  if (!service)
    return fail(ec::not_found, "no such service runs");
  supervision::send_exit_first(service, caf::exit_reason::kill);
  return "{}";
}
#endif

} // namespace

/// What the operator asks of the cluster; zones are known here, from the node table.
result<std::string> forward_cluster_request(const running_node& at, const std::string& text) {
  caf::scoped_actor self(at.system);
  const auto handle = caf::actor_cast<replica_actor>(at.child("replica"));
  if (!handle)
    return fail(ec::internal, "the replica does not run");
  result<std::string> out = fail(ec::unknown_outcome, "the replica did not answer in time");
  self->request(handle, cluster_request_timeout, operator_asked{text})
      .receive([&](const std::string& said) { out = said; },
               [&](const caf::error& why) { out = tl::make_unexpected(from_caf(why)); });
  if (!out)
    return out;
  auto said = parse_json(*out);
  if (!said.is_object() || !said.contains("members"))
    return out;
  std::map<std::string, std::string> zones;
  for (const auto& each : at.peers ? at.peers->table() : at.settings.nodes)
    zones.emplace(each.name, each.zone);
  for (auto& each : said["members"])
    each["zone"] = zones[each.value("node", "")];
  said["zones_named"] = std::any_of(zones.begin(), zones.end(), [](const auto& each) { return !each.second.empty(); });
  said.update(zones_of(said["members"], zones));
  return said.dump();
}

/// The header of each handler describes its requests, except for these:
///   /backup    {"index", "files_missing"}: a backup was taken. It is answered when the log has recorded that
///   /clock     {"do": "accept"}: the clock of this machine is right
///   /cluster   see actors/replica/operator_desk.hpp
admin_answers answers_of(const running_node& at) {
  return {.status = std::bind_front(status_json, at),
          .alive = std::bind_front(is_alive, at),
          .ready = std::bind_front(is_ready, at),
          .metrics = std::bind_front(metrics_of, at),
          .commands = {
              {"/backup", std::bind_front(record_backup, at)},
              {"/bots", std::bind_front(handle_bots, at)},
              {"/clock", std::bind_front(handle_clock, at)},
              {"/cluster", std::bind_front(forward_cluster_request, at)},
              {"/files", std::bind_front(handle_files, at)},
              {"/retention", std::bind_front(handle_retention, at)},
              {"/roster", std::bind_front(handle_roster, at)},
              {"/settings", std::bind_front(&live_settings::answer, &at.live)},
              {"/watchers", std::bind_front(handle_watchers, at)},
#ifdef SIGNET_TEST_HOOKS
              {"/test/crash", std::bind_front(crash_service, at)},
#endif
          }};
}

/// A wrong clock has led the time of the log astray, and was set right: who leads says so.
void correct_log_time(const running_node& at) {
  const auto log_time = storage::read_applied(at.store.read()).last_time;
  if (!at.clock.corrects(log_time))
    return;
  const auto said = query_replica(at);
  if (!said.value("leads_surely", false) || said.value("level", 1) < 2)
    return;
  spdlog::warn("log_clock_set node={} back_by_s={}", at.settings.name,
               (value(log_time) - value(at.clock.wall())) / 1'000);
  caf::anon_send(caf::actor_cast<replica_actor>(at.child("replica")),
                 propose_entry{share(clock_set_entry()), true, true});
}

void vouch_for_members(const running_node& at) {
  if (!at.peers)
    return;
  std::vector<std::string> nodes;
  for (const auto& each : at.peers->table())
    nodes.push_back(each.name);
  const auto missing = storage::missing_vouchers(at.store.read(), at.settings.name, at.key, nodes, at.clock.wall());
  if (missing.empty() || !is_ready(at).first)
    return;
  const auto members = query_replica(at).value("members", nlohmann::json::array());
  for (const auto& each : missing)
    if (std::any_of(members.begin(), members.end(),
                    [&](const nlohmann::json& one) { return one.value("node", "") == each.node; }))
      caf::anon_send(caf::actor_cast<replica_actor>(at.child("replica")),
                     propose_entry{share(node_vouched_entry(each)), false, true});
}

/// Once in the life of a restored store, its log says that it was one: what had come later elsewhere is gone.
void record_restore(const running_node& at) {
  auto txn = at.store.read();
  const auto restored = storage::find_restored(txn);
  const auto told = storage::find_newest_event(txn, security_kind::restore);
  if (restored && (!told || told->key.index <= *restored))
    caf::anon_send(at.child("security"),
                   security_event_seen{std::string(name(security_kind::restore)), {}, {}, {}, {}});
}

} // namespace signet
