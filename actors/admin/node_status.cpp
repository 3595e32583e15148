#include "actors/admin/node_status.hpp"

#include "actors/admin/bot_desk.hpp"
#include "actors/admin/growth_watch.hpp"
#include "actors/admin/health.hpp"
#include "actors/admin/metrics.hpp"
#include "actors/admin/reader_watch.hpp"
#include "actors/admin/retention_route.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/healing/healing.hpp"
#include "actors/healing/store_watch.hpp"
#include "actors/links/peering.hpp"
#include "actors/listeners/front_door.hpp"
#include "actors/retention/restore_gate.hpp"
#include "actors/supervision/guard.hpp"
#include "actors/supervision/supervisor.hpp"
#include "messages/util/json_input.hpp"
#include "storage/lmdb/damage.hpp"
#include "storage/replica/disk_reserve.hpp"
#include "storage/seals/sealing.hpp"
#include "storage/views/read.hpp"

#include <caf/scoped_actor.hpp>
#include <nlohmann/json.hpp>

namespace signet {

nlohmann::json query_replica(const running_node& at) {
  caf::scoped_actor self(at.system);
  nlohmann::json out;
  if (auto handle = at.child("replica"))
    self->request(handle, status_timeout, status_asked{})
        .receive([&](const std::string& text) { out = parse_json(text); }, [](const caf::error&) {});
  return out.is_object() ? out : nlohmann::json::object();
}

/// Whether the replica's loop turns: the rest of a node that is alive is supervised.
std::pair<bool, std::string> is_alive(const running_node& at) {
  const bool answers = !query_replica(at).empty();
  return {answers, answers ? "alive" : "the replica does not answer"};
}

/// What decides whether clients are served here: quick to gather.
static nlohmann::json readiness_inputs(const running_node& at) {
  auto listens = nlohmann::json::array();
  for (const auto& [url, port] : at.door.listening())
    listens.push_back(url);
  return {{"node", at.settings.name},
          {"stopping", at.stopping.load()},
          {"joining", at.door.joining.load()},
          {"listening", listens},
          {"restore_waits_for", at.restored.waits_for()},
          {"replica", query_replica(at)}};
}

std::pair<bool, std::string> is_ready(const running_node& at) {
  const auto now = readiness_of(readiness_inputs(at));
  return {now.ready, now.text()};
}

std::string metrics_of(const running_node& at) { return metrics_text(parse_json(status_json(at))); }

/// Full: new messages are refused, for the map or for the disk.
static nlohmann::json store_status(const running_node& at) {
  const auto live = at.store.read().live_bytes(storage::all_tables());
  nlohmann::json out{{"live_bytes", live}};
  const auto pace = at.growth.bytes_per_day();
  if (!pace)
    return out;
  out["bytes_per_day"] = std::llround(*pace);
  const auto size = at.store.measure();
  const auto reserve =
      storage::disk_reserve_bytes(size.disk_bytes, static_cast<std::uint64_t>(at.settings.storage.free_bytes_min),
                                  static_cast<unsigned>(at.settings.storage.free_percent_min));
  const auto largest =
      std::min(size.map_bytes, size.map_used_bytes + std::max(size.disk_free_bytes, reserve) - reserve);
  if (*pace > 0)
    out["full_in_s"] = std::llround(static_cast<double>(largest - std::min(largest, live)) / *pace * 86'400);
  return out;
}

/// The field `tree` and the metric of restarts list every service directly under the root, as the first releases did.
static supervision::supervisor_report without_branches(supervision::supervisor_report report) {
  for (auto& child : std::exchange(report.children, {}))
    if (child.id == "bots" || child.children.empty())
      report.children.push_back(std::move(child));
    else
      std::ranges::move(child.children, std::back_inserter(report.children));
  return report;
}

/// Says of the file service and of each bot how much it holds.
static void add_loads(nlohmann::json& supervisor, const nlohmann::json& status) {
  if (!supervisor.contains("children"))
    return;
  for (auto& child : supervisor["children"]) {
    add_loads(child, status);
    if (child["kind"] == "files" && status.contains("/files/count"_json_pointer))
      child["files"] = status["files"]["count"];
    for (const auto& bot : status["bots"])
      if (child["kind"] == "bot" && child["id"] == bot["name"] && bot["here"].contains("conversations"))
        child["active_actors"] = bot["here"]["conversations"];
  }
}

std::string status_json(const running_node& at) {
  caf::scoped_actor self(at.system);
  auto out = readiness_inputs(at);
  out["time_ms"] = value(at.clock.wall());
  out["clock"] = at.clock.picture();
  out["zone"] = at.settings.zone;
  out["version"] = SIGNET_VERSION;
  out["cluster"] = at.cluster.hex();
  out["node_key"] = at.key.public_half().hex();
  out["encrypted"] = at.settings.encrypted_by != nullptr;
  out["process"] = process_picture();
  for (const char* id : {"fan-out", "cursors", "senders", "sessions", "security", "files"})
    if (auto handle = at.child(id))
      self->request(handle, status_timeout, status_asked{})
          .receive([&](const std::string& text) { out[id] = parse_json(text); },
                   [&](const caf::error& why) {
                     out[id] = {{"problem", supervision::describe(why)}};
                   });
  self->request(at.root, status_timeout, supervision::ask_report{status_timeout / 2})
      .receive(
          [&](const supervision::supervisor_report& report) {
            out["supervision"] = parse_json(supervision::to_json(report));
            out["tree"] = parse_json(supervision::to_json(without_branches(report)));
          },
          [](const caf::error&) {});
  {
    auto txn = at.store.read();
    nlohmann::json rows = nlohmann::json::object(), events = nlohmann::json::object();
    for (const auto& table : storage::count_rows(txn))
      rows[std::string(table.name)] = table.rows;
    for (const auto& event : storage::read_event_counts(txn))
      events[event.kind] = event.counter.count;
    out["rows"] = rows;
    out["security_events"] = events;
    const auto sealed = storage::read_sealing(txn);
    const auto backup = storage::find_newest_event(txn, security_kind::backup);
    const auto since = [now = value(at.clock.wall())](wall_ms time) {
      return now > value(time) ? double(now - value(time)) / 1000 : 0;
    };
    // Written while a wrong clock was believed: nobody knows how old it is, and somebody should make a newer one.
    const auto since_at_most = [&](wall_ms time) {
      return std::max(since(time), double(value(time)) / 1000 - double(value(at.clock.wall())) / 1000);
    };
    out["seals"] = {{"size", sealed.size}, {"lag_s", sealed.waits_since ? since(*sealed.waits_since) : 0}};
    if (sealed.size > 0)
      out["seals"].update({{"time_ms", value(sealed.time)}, {"age_s", since(sealed.time)}});
    if (backup)
      out["backup"] = {{"time_ms", value(backup->event.time)}, {"age_s", since_at_most(backup->event.time)}};
  }
  out["bots"] = bot_desk{&at.system, &at.store, {}, at.settings.keys(), at.child("bots"), &at.trusted}.overview();
  if (out.contains("supervision"))
    add_loads(out["supervision"], out);
  out["cluster_members"] = nlohmann::json::array();
  for (const auto& member : out["replica"].value("members", nlohmann::json::array()))
    if (!member.value("self", false))
      out["cluster_members"].push_back(member);
  if (at.peers)
    out["links"] = parse_json(at.peers->picture());
  out["long_readers"] = at.readers.long_readers(at.clock.steady());
  out["store"] = store_status(at);
  out["retention"] = retention_status(at);
  out["healed"] = healings_of(at.settings.data);
  out["looked_through"] = at.disk_watch ? at.disk_watch->passes() : 0;
  out["damage"] = nlohmann::json::array();
  for (const auto& each : storage::find_damage(at.settings.data))
    out["damage"].push_back({{"time_ms", each.time_s * 1'000}, {"what", each.what}});
  if (const auto door = at.door.standing(); door && door->certificate_left_s())
    out["certificate"] = {{"left_s", *door->certificate_left_s()}};
  out["ready"] = readiness_of(out).ready;
  out["problems"] = problems_of(out);
  if (const auto door = at.door.standing()) {
    const auto& counters = door->counters();
    out["connections"] = {{"open", door->connections()},
                          {"strangers", door->strangers()},
                          {"accepted", counters.accepted.load()},
                          {"bytes_in", counters.bytes_in.load()},
                          {"bytes_out", counters.bytes_out.load()},
                          {"packets_in", counters.packets_in.load()},
                          {"malformed", counters.malformed.load()},
                          {"output_full", counters.output_full.load()},
                          {"gate_refusals", counters.gate_refusals.load()}};
  }
  return out.dump();
}

} // namespace signet
