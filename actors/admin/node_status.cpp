#include "actors/admin/node_status.hpp"

#include "actors/admin/backup_schedule.hpp"
#include "actors/admin/bots_route.hpp"
#include "actors/admin/growth_watch.hpp"
#include "actors/admin/health.hpp"
#include "actors/admin/metrics.hpp"
#include "actors/admin/reader_watch.hpp"
#include "actors/admin/retention_route.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/healing/healing.hpp"
#include "actors/healing/store_watch.hpp"
#include "actors/links/peering.hpp"
#include "actors/listeners/client_listeners.hpp"
#include "actors/push/push_service.hpp"
#include "actors/retention/restore_gate.hpp"
#include "actors/supervision/guard.hpp"
#include "actors/supervision/supervisor.hpp"
#include "storage/lmdb/damage.hpp"
#include "storage/replica/disk_reserve.hpp"
#include "storage/retention/restores.hpp"
#include "storage/seals/sealing.hpp"
#include "storage/setup/cluster_keys.hpp"
#include "storage/views/read.hpp"

#include <caf/scoped_actor.hpp>
#include <cmath>

namespace signet {
namespace {

/// The status of a running service as JSON, or why it did not answer.
std::expected<std::string, std::string> request_status(const running_node& at, const caf::actor& service) {
  caf::scoped_actor self(at.system);
  std::expected<std::string, std::string> out;
  self->request(service, status_timeout, status_asked{})
      .receive([&](const std::string& text) { out = text; },
               [&](const caf::error& why) { out = std::unexpected(supervision::describe(why)); });
  return out;
}

/// Leaves `out` empty if the service does not run.
template <class Status>
void query_service(const running_node& at, std::string_view id, std::optional<admin::service_reply<Status>>& out) {
  const auto service = at.services.find(std::string{id});
  if (!service)
    return;
  if (const auto text = request_status(at, service))
    out.emplace().values = read_json_text<Status>(*text);
  else
    out.emplace().problem = text.error();
}

/// The fields that decide whether clients are served. They are quick to gather.
admin::node_status readiness_inputs(const running_node& at) {
  admin::node_status out{.node = at.settings.name,
                         .stopping = at.stopping.load(),
                         .joining = at.listeners.joining.load(),
                         .restore_waits_for = at.restored.waits_for()};
  for (const auto& [url, port] : at.listeners.listening())
    out.listening.push_back(url);
  out.replica.values = query_replica(at);
  out.on_hold = at.restored.is_closed() && storage::is_on_hold(at.store.read());
  return out;
}

/// Full: new messages are refused, for the map or for the disk.
admin::store_status store_status(const running_node& at) {
  const auto live = at.store.read().live_bytes(storage::all_tables());
  admin::store_status out{.live_bytes = live};
  const auto pace = at.growth.bytes_per_day();
  if (!pace)
    return out;
  out.bytes_per_day = std::llround(*pace);
  const auto size = at.store.measure();
  const auto reserve =
      storage::disk_reserve_bytes(size.disk_bytes, static_cast<std::uint64_t>(at.settings.storage.free_bytes_min),
                                  static_cast<unsigned>(at.settings.storage.free_percent_min));
  const auto largest =
      std::min(size.map_bytes, size.map_used_bytes + std::max(size.disk_free_bytes, reserve) - reserve);
  if (*pace > 0)
    out.full_in_s = std::llround(static_cast<double>(largest - std::min(largest, live)) / *pace * 86'400);
  return out;
}

std::vector<admin::supervised_child> children_status(const std::vector<supervision::child_report>& children) {
  std::vector<admin::supervised_child> out;
  for (const auto& child : children)
    out.push_back({.id = child.id,
                   .kind = child.kind,
                   .state = std::string{name(child.state)},
                   .restarts = child.restarts,
                   .last_reason = child.last_reason,
                   .in_state_ms = child.in_state_ms,
                   .answered = child.answered ? std::nullopt : std::optional{false},
                   .children = {children_status(child.children)}});
  return out;
}

admin::supervision_tree tree_status(const supervision::supervisor_report& report) {
  return {.strategy = std::string{name(report.how)},
          .stopping = report.stopping,
          .children = children_status(report.children)};
}

/// Says of the file service and of each bot how much it holds.
void add_loads(std::vector<admin::supervised_child>& children, const admin::node_status& status) {
  for (auto& child : children) {
    add_loads(child.children, status);
    if (const auto files = values_of(status.services.files); child.kind == "files" && files.is_present)
      child.files = files.count;
    for (const auto& bot : status.bots)
      if (child.kind == "bot" && child.id == bot.name && bot.here && bot.here->activity.is_present)
        child.active_actors = bot.here->activity.conversations;
  }
}

void add_supervision(const running_node& at, admin::node_status& out) {
  caf::scoped_actor self(at.system);
  self->request(at.root, status_timeout, supervision::ask_report{status_timeout / 2})
      .receive(
          [&](const supervision::supervisor_report& report) {
            out.supervision = tree_status(report);
            add_loads(out.supervision->children, out);
          },
          [](const caf::error&) {});
}

void add_replicated_state(const running_node& at, admin::node_status& out) {
  const auto txn = at.store.read();
  for (const auto& table : storage::count_rows(txn))
    out.rows[std::string(table.name)] = table.rows;
  for (const auto& event : storage::read_event_counts(txn))
    out.security_events[event.kind] = event.counter.count;
  const auto age_s = [now = at.clock.wall()](wall_ms time) {
    return static_cast<double>(signed_ms(now) - signed_ms(time)) / 1'000;
  };
  const auto sealed = storage::read_sealing(txn);
  out.seals = {.size = sealed.size, .lag_s = sealed.waits_since ? std::max(0.0, age_s(*sealed.waits_since)) : 0};
  if (sealed.size > 0) {
    out.seals->time_ms = value(sealed.time);
    out.seals->age_s = std::max(0.0, age_s(sealed.time));
  }
  // A backup from the future was taken under a wrong clock. Its age is unknown, so it must not look fresh.
  if (const auto backup = storage::find_newest_event(txn, security_kind::backup))
    out.backup = {.time_ms = value(backup->event.time), .age_s = std::abs(age_s(backup->event.time))};
}

void add_listeners(const running_node& at, admin::node_status& out) {
  const auto open_bridge = at.listeners.standing();
  if (!open_bridge)
    return;
  if (const auto left_s = open_bridge->certificate_left_s())
    out.certificate = {.left_s = *left_s};
  const auto& counters = open_bridge->counters();
  out.connections = {.open = open_bridge->connections(),
                     .strangers = open_bridge->strangers(),
                     .accepted = counters.accepted.load(),
                     .bytes_in = counters.bytes_in.load(),
                     .bytes_out = counters.bytes_out.load(),
                     .packets_in = counters.packets_in.load(),
                     .malformed = counters.malformed.load(),
                     .output_full = counters.output_full.load(),
                     .gate_refusals = counters.gate_refusals.load()};
}

/// A single node makes a new cluster secret when it starts without one.
void add_bots_of_another_secret(const running_node& at, admin::node_status& out) {
  const auto txn = at.store.read();
  for (const auto& each : storage::read_bots(txn)) {
    const auto derived = find_bot_identity(at.settings.keys(), each.row.name);
    if (value(each.row.release) != 0 && derived && derived->who != each.bot)
      out.problems.push_back(
          {true,
           "bot " + each.row.name + " cannot run, because this node has another cluster secret (keys/cluster.seed)",
           "restore the saved secret; if it is lost, remove the bot. See Keys in docs/operate/backup.md"});
  }
}

admin::node_status gather_status(const running_node& at) {
  auto out = readiness_inputs(at);
  out.time_ms = value(at.clock.wall());
  out.clock = at.clock.picture();
  out.zone = at.settings.zone;
  out.version = SIGNET_VERSION;
  out.cluster = at.cluster.hex();
  out.node_key = at.key.public_half().hex();
  out.encrypted = at.settings.encrypted_by != nullptr;
  out.process = process_picture();
  const auto query = [&](std::string_view id, auto& reply) { query_service(at, id, reply); };
  out.services.visit_json_fields(query);
  out.bots = bots_route{&at.system, &at.store, {}, at.settings.keys(), at.child("bots"), &at.trusted}.overview();
  add_supervision(at, out);
  add_replicated_state(at, out);
  for (const auto& member : out.replica.values.members)
    if (!member.self)
      out.cluster_members.push_back(member);
  if (at.peers)
    out.links = at.peers->picture();
  out.long_readers = at.readers.long_readers(at.clock.steady());
  out.store = store_status(at);
  out.retention = retention_status(at);
  out.healed = healings_of(at.settings.data);
  out.looked_through = at.disk_watch ? at.disk_watch->passes() : 0;
  for (const auto& each : storage::find_damage(at.settings.data))
    out.damage.push_back({.time_ms = each.time_s * 1'000, .what = each.what});
  add_listeners(at, out);
  out.ready = readiness_of(out).ready;
  out.problems = problems_of(out);
  add_bots_of_another_secret(at, out);
  out.pushes = at.push.counts();
  at.backups.describe(out, at.clock.steady());
  return out;
}

} // namespace

field_group<admin::replica_status> query_replica(const running_node& at) {
  std::optional<admin::service_reply<admin::replica_status>> reply;
  query_service(at, "replica", reply);
  return values_of(reply);
}

/// Whether the replica's loop turns: the rest of a node that is alive is supervised.
result<std::string> check_alive(const running_node& at) {
  if (!query_replica(at).is_present)
    return fail(ec::unavailable, "the replica does not answer");
  return "alive\n";
}

result<std::string> check_ready(const running_node& at) {
  const auto now = readiness_of(readiness_inputs(at));
  if (!now.ready)
    return fail(ec::unavailable, now.text());
  return now.text() + "\n";
}

std::string status_json(const running_node& at) { return to_json_text(gather_status(at)); }
std::string metrics_of(const running_node& at) { return metrics_text(gather_status(at)); }

} // namespace signet
