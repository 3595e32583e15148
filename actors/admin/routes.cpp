#include "actors/admin/routes.hpp"

#include "actors/admin/actors_route.hpp"
#include "actors/admin/bots_route.hpp"
#include "actors/admin/cluster_route.hpp"
#include "actors/admin/console_links.hpp"
#include "actors/admin/files_route.hpp"
#include "actors/admin/invocations_route.hpp"
#include "actors/admin/live_settings.hpp"
#include "actors/admin/node_status.hpp"
#include "actors/admin/restore_route.hpp"
#include "actors/admin/retention_route.hpp"
#include "actors/admin/roster_route.hpp"
#include "actors/admin/watch_desk.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/listeners/client_listeners.hpp"
#include "actors/requests/remote_command.hpp"
#include "actors/supervision/guard.hpp"
#include "messages/admin/actors.hpp"
#include "messages/admin/backup.hpp"
#include "messages/admin/cluster.hpp"
#include "messages/admin/dispatcher.hpp"
#include "messages/admin/files.hpp"
#include "messages/admin/restore.hpp"
#include "messages/admin/roster.hpp"
#include "messages/admin/watchers.hpp"
#include "messages/security_events.hpp"
#include "storage/views/level.hpp"

#include <caf/scoped_actor.hpp>
#include <spdlog/spdlog.h>

namespace signet {
namespace {

result<std::string> handle_bots(const running_node& at, const std::string& body) {
  const auto handle = caf::actor_cast<replica_actor>(at.child("replica"));
  if (!handle)
    return fail(ec::internal, "the replica is not running; check the node's log");
  return bots_route{&at.system,  &at.store,   handle,     at.settings.keys(), at.child("bots"), &at.trusted,
                    &at.queries, &at.uploads, &at.loader, &at.replays,        &at.clock}
      .answer(body);
}

result<std::string> handle_watchers(const running_node& at, const std::string& body) {
  const auto handle = caf::actor_cast<replica_actor>(at.child("replica"));
  if (!handle)
    return fail(ec::internal, "the replica is not running; check the node's log");
  return watch_desk{&at.system, &at.store, handle, &at.key, &at.clock}.answer(body);
}

result<std::string> handle_clock(const running_node& at, const std::string& body) {
  return admin::dispatcher{body}.on(admin::clock::accept, &node_clock::accept, at.clock).answer();
}

result<std::string> handle_console_link(const running_node& at, const std::string& body) {
  return admin::dispatcher{body}.on(admin::invocations::make_console_link, &console_links::make, at.links).answer();
}

result<std::string> handle_settings(const running_node& at, const std::string& body) {
  return admin::dispatcher{body}
      .on(admin::settings::show, [&] { return setting_entries(at.live.now()); })
      .on(admin::settings::reload, &live_settings::reload, at.live)
      .answer();
}

result<empty_object> record_backup(const running_node& at, const admin::backup::record_request& backup) {
  const auto security = at.child("security");
  if (!security)
    return fail(ec::internal, "the service that records backups is not running");
  if (backup.files_missing > 0) // older commands report these, too
    return fail(ec::unavailable, "it lacks files, so it does not count as a backup");
  spdlog::info("backup_taken last_index={}", backup.index);
  caf::scoped_actor self(at.system);
  self->send(security, security_event_seen{std::string(name(security_kind::backup)), {}, {}, {}, {}});
  result<empty_object> out = fail(ec::unknown_outcome, "the log is not accepting entries at the moment");
  self->request(security, drain_timeout, drain_atom_v).receive([&] { out = empty_object{}; }, [](const caf::error&) {});
  return out;
}

result<std::string> handle_backup(const running_node& at, const std::string& body) {
  return admin::dispatcher{body}.on(admin::backup::record, record_backup, at).answer();
}

#ifdef SIGNET_TEST_HOOKS
struct crash_request {
  std::string id{};
  SIGNET_JSON_FIELDS(id)
};
constexpr admin::endpoint<crash_request, empty_object> crash_endpoint{"/test/crash"};

/// The service ends as if it had crashed.
result<empty_object> crash_service(const running_node& at, const crash_request& request) {
  const auto service = at.services.find(request.id);
  if (!service)
    return fail(ec::not_found, "no such service is running");
  supervision::send_exit_first(service, caf::exit_reason::kill);
  return empty_object{};
}

result<std::string> handle_crash(const running_node& at, const std::string& body) {
  return admin::dispatcher{body}.on(crash_endpoint, crash_service, at).answer();
}
#endif

template <auto Handler>
result<std::string> without_body(const running_node& at, const std::string&) {
  return Handler(at);
}

/// For routes that read or change replicated state, which a removed node no longer receives, and which is not served
/// below the minimum feature level.
status check_serving(const running_node& at) {
  if (query_replica(at).role == "removed")
    return std::unexpected(admin::cluster::removed_node_error());
  if (!at.listeners.joining && storage::find_level(at.store.read()) < storage::level_served_min)
    return fail(ec::not_leader, "this node is not serving yet; signet status says what it is waiting for");
  return {};
}

template <auto Handler>
result<std::string> if_serving(const running_node& at, const std::string& body) {
  return check_serving(at).and_then([&] { return Handler(at, body); });
}

result<std::string> handle_actors_on_node(const running_node& at, const std::string& body) {
  return handle_actors(at, digest{at.key.public_half().raw}, body);
}

struct route_row {
  route_spec spec;
  result<std::string> (*handler)(const running_node& at, const std::string& body);
};

/// A route that is reachable over TCP without a link must not name members or show contents.
std::vector<route_row> route_table() {
  using enum http_method;
  using enum route_exposure;
  using enum route_thread;
  constexpr auto json_type = "application/json", text_type = "text/plain; charset=utf-8";
  constexpr auto prometheus_type = "text/plain; version=0.0.4; charset=utf-8";
  return {
      {{get, admin::status_path, local_names, worker, json_type}, without_body<status_json>},
      {{get, "/healthz", any_name, immediate, text_type}, without_body<check_alive>},
      {{get, "/readyz", any_name, immediate, text_type}, without_body<check_ready>},
      {{get, "/metrics", any_name, worker, prometheus_type}, without_body<metrics_of>},
      {{post, admin::actors::path, socket_only, worker, json_type}, if_serving<handle_actors_on_node>},
      {{post, admin::backup::path, socket_only, worker, json_type}, handle_backup},
      {{post, admin::bots::path, socket_only, worker, json_type}, if_serving<handle_bots>},
      {{post, admin::clock::path, socket_only, worker, json_type}, handle_clock},
      {{post, admin::cluster::path, socket_only, worker, json_type}, handle_cluster},
      {{post, admin::files::path, socket_only, worker, json_type}, if_serving<handle_files>},
      {{post, admin::invocations::path, with_link, worker, json_type}, if_serving<handle_invocations>},
      {{post, admin::invocations::make_console_link.path, socket_only, worker, json_type}, handle_console_link},
      {{post, admin::restore::path, socket_only, worker, json_type}, handle_restore},
      {{post, admin::retention::path, socket_only, worker, json_type}, if_serving<handle_retention>},
      {{post, admin::roster::path, socket_only, worker, json_type}, if_serving<handle_roster>},
      {{post, admin::settings::path, socket_only, worker, json_type}, handle_settings},
      {{post, admin::watchers::path, socket_only, worker, json_type}, if_serving<handle_watchers>},
#ifdef SIGNET_TEST_HOOKS
      {{post, crash_endpoint.path, socket_only, worker, json_type}, handle_crash},
#endif
  };
}

} // namespace

std::vector<admin_route> node_routes(const running_node& at) {
  std::vector<admin_route> out;
  for (const auto& row : route_table())
    out.push_back({row.spec, std::bind_front(row.handler, at), std::bind_front(&console_links::admits, &at.links)});
  return out;
}

result<std::string> answer_for_grantee(const running_node& at, const remote_command& command) {
  return check_serving(at).and_then([&] {
    if (command.path == admin::actors::path)
      return handle_actors(at, digest{command.who.raw}, command.body);
    return command.path == admin::bots::path ? handle_bots(at, command.body) : handle_invocations(at, command.body);
  });
}

admin_route relayed_route(std::string_view path, std::function<result<std::string>()> handler) {
  for (const auto& row : route_table())
    if (row.spec.path == path && row.spec.method == http_method::get)
      return {row.spec, [handler = std::move(handler)](const std::string&) { return handler(); }};
  throw std::logic_error("the table has no route GET " + std::string{path});
}

} // namespace signet
