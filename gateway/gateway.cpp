#include "gateway/gateway.hpp"

#include "actors/bridge/bridge.hpp"
#include "actors/bridge/websocket.hpp"
#include "actors/supervision/caf_config.hpp"
#include "actors/supervision/periodic.hpp"
#include "gateway/account_actor.hpp"
#include "gateway/connection_actor.hpp"
#include "gateway/health.hpp"
#include "gateway/http/routes.hpp"
#include "gateway/store/threaded_store.hpp"

#include <caf/actor_system.hpp>
#include <caf/send.hpp>
#include <future>

namespace signet::gateway {
namespace {

using namespace std::chrono_literals;

std::string url_of(std::string_view scheme, const std::string& host, std::uint16_t port) {
  return std::string{scheme} + "://" + (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" +
         std::to_string(port);
}

void log_refused_connection(const char* why, const std::string& source) {
  static const std::map<std::string_view, std::string_view> advice{
      {"origin", "allow the page's origin with --origin"},
      {"tls", "connect with TLS 1.2 or newer, trust the authority of the gateway's certificate, and show no client "
              "certificate or a valid one"},
      {"websocket", "open a WebSocket at /mqtt with the subprotocol mqtt"},
      {"not_mqtt", "connect with MQTT 3.1.1 or 5, and check that the client uses the right port"}};
  const auto found = advice.find(why);
  log_warning("connection_refused", " reason=" + std::string{why},
              " from=" + source + (found == advice.end() ? "" : log_field("next", found->second)));
}

result<endpoint> find_listener(std::string_view scheme, const std::string& address) {
  auto at = parse_listener(address);
  if (at && !at->is_loopback() && (scheme == "mqtt" || scheme == "ws" || scheme == "http"))
    log_warning(
        "listener_unencrypted", " url=" + url_of(scheme, at->host, at->port),
        log_field("next", "passwords and messages can be read on the network; use --" + std::string{scheme} + "s"));
  return at;
}

/// Paho sends the gateway's own address as its origin.
std::vector<std::string> allowed_origins(const gateway_settings& from) {
  auto out = from.origins;
  if (!out.empty())
    out.emplace_back(websocket::own_origin);
  return out;
}

result<bridge_settings> bridge_settings_for(const gateway_settings& from) {
  bridge_settings out;
  const auto origins = allowed_origins(from);
  for (const auto& [kind, address] : {std::pair{channel_kind::tcp, from.mqtt},
                                      {channel_kind::tls, from.mqtts},
                                      {channel_kind::ws, from.ws},
                                      {channel_kind::wss, from.wss}}) {
    if (address.empty())
      continue;
    const auto at = find_listener(scheme_of(kind), address);
    if (!at)
      return std::unexpected(at.error());
    out.listeners.push_back({kind, at->host, at->port, from.certificate, from.key, origins,
                             "--" + std::string{scheme_of(kind)}, from.client_authority});
  }
  out.on_refusal = log_refused_connection;
  out.on_early_end = [](const std::string& why, const std::string& source) {
    log_frequent("connection_closed", " code=no_connect" + log_field("reason", why), " from=" + source, false);
  };
  out.offers_qos_2 = true;
  out.packet_limits = {.topic_size_max = 4'096,
                       .topic_depth_max = 200,
                       .filters_max = 20'000,
                       .client_id_size_max = 1'024,
                       .properties_max = 1'024,
                       .property_bytes_max = 256 << 10,
                       .accepts_bridges = true};
  out.limits.strangers_per_address_max = 256;
  out.first_packet_bytes_max = connect_bytes_max;
  out.in_credit_max = link_credit_bytes;
  out.out_bytes_max = 2 * packet_bytes_max;
  return out;
}

} // namespace

struct running_gateway::state {
  state(gateway_settings from, replicated_parts parts)
      : settings{std::move(from)}, shared{settings.access, std::move(parts.sessions), std::move(parts.disk)} {}
  ~state();
  void start_actors();
  void start_backups();
  status load_certificate();
  status listen_for_http();
  status listen_for_mqtt();
  status listen_for_forwarded();

  const gateway_settings settings;
  services shared;
  caf_config config{std::clamp<std::int64_t>(std::thread::hardware_concurrency(), 2, 12)};
  caf::actor_system system{config};
  supervision::supervisor_actor root;
  account_directory accounts{
      shared,
      {[this](const account_handle_ptr& added) {
         caf::anon_send(root, supervision::add_child{
                                  std::make_shared<const supervision::child_spec>(account_child(shared, added))});
       },
       [this](const account_handle& handle, const account_config& removed) {
         caf::anon_send(root, supervision::remove_child{child_id_of(handle, removed)});
       }}};
  login_checker logins{accounts, shared.counts};
  cluster_watch cluster{shared, accounts};
  node_watch nodes{shared};
  readiness ready{shared, nodes, cluster};
  std::atomic<std::shared_ptr<const tls_context>> certificate;
  bridge_settings for_mqtt;
  std::optional<bridge> mqtt, forwarded;
  const digest proxy_secret = random_id<digest>(system_random());
  std::optional<http_server> http;
  std::vector<std::string> urls;
};

void running_gateway::state::start_actors() {
  supervision::supervisor_options each_alone;
  each_alone.rules = {supervision::strategy::one_for_one, {SIZE_MAX, 60s}, {100ms, 10s, 50ms}};
  root = system.spawn(supervision::supervisor, each_alone, std::vector<supervision::child_spec>{});
  shared.names.refresh();
  accounts.scan();
  const auto upkeep = supervision::periodic("upkeep", 1s, [this] {
    shared.names.refresh();
    accounts.scan();
    shared.topics.erase_unused();
    shared.disk->measure_space();
    shared.node_jobs.run([this] { shared.lookups.close_idle(); });
    erase_expired_keys(*shared.disk, system_clock().wall());
    shared.disk->destroy_deleted_contents();
    return std::chrono::microseconds{1s};
  });
  caf::anon_send(root, supervision::add_child{std::make_shared<const supervision::child_spec>(upkeep)});
  cluster.start();
  nodes.start();
}

/// Last, because a copy of the gateway that cannot listen must not write the newest backup.
void running_gateway::state::start_backups() {
  if (settings.backup.location.empty())
    return;
  const auto job = std::make_shared<backup_job>(settings.access.home, settings.backup, *shared.disk,
                                                shared.counts.backup_overdue_s, shared.is_stopping);
  const auto backups = supervision::periodic("backups", {}, [job] { return job->poll(); });
  caf::anon_send(root, supervision::add_child{std::make_shared<const supervision::child_spec>(backups)});
}

status running_gateway::state::load_certificate() {
  if (settings.mqtts.empty() && settings.wss.empty() && settings.https.empty())
    return {};
  if (settings.certificate.empty() || settings.key.empty())
    return fail(ec::configuration, "a listener with TLS needs --certificate FILE and --key FILE");
  return tls_context::load(settings.certificate, settings.key, settings.client_authority)
      .transform([&](std::shared_ptr<const tls_context> loaded) {
        certificate = loaded;
        if (http)
          http->set_certificate(std::move(loaded));
      });
}

status running_gateway::state::listen_for_mqtt() {
  return bridge_settings_for(settings).and_then([&](bridge_settings made) {
    for_mqtt = std::move(made);
    auto started = mqtt.emplace(for_mqtt).start(
        [this](client_link_ptr link) { return spawn_connection(system, logins, *shared.disk, std::move(link)); });
    for (const auto& each : mqtt->listening())
      urls.push_back(url_of(scheme_of(each.kind), each.address, each.port));
    return started;
  });
}

/// Standbys have ended TLS, and accept_forwarded() names the client in a PROXY header.
status running_gateway::state::listen_for_forwarded() {
  if (!shared.disk->is_replicated())
    return {};
  auto inner = for_mqtt;
  inner.listeners = {{channel_kind::tcp, "127.0.0.1", 0, {}, {}, {}},
                     {channel_kind::ws, "127.0.0.1", 0, {}, {}, allowed_origins(settings)}};
  inner.proxies = {parse_address_range("127.0.0.1").value()};
  inner.read_proxied_certificate = std::bind_front(read_proxied_certificate, proxy_secret);
  return forwarded.emplace(inner).start(
      [this](client_link_ptr link) { return spawn_connection(system, logins, *shared.disk, std::move(link)); });
}

status running_gateway::state::listen_for_http() {
  const auto figures = [this] {
    const auto served = certificate.load();
    return metrics_text(shared, {mqtt->connections() + (forwarded ? forwarded->connections() : 0), http->connections(),
                                 served ? std::optional{served->left_s()} : std::nullopt});
  };
  http.emplace([with = route_services{shared, accounts, logins, [this] { return ready.check(); }, figures}](
                   auto&&... request) { answer_request(with, request...); });
  http->set_certificate(certificate.load());
  for (const auto& [scheme, address] : {std::pair{std::string{"http"}, settings.http}, {"https", settings.https}}) {
    if (address.empty())
      continue;
    const auto at = find_listener(scheme, address);
    const auto port = at ? http->listen(*at, scheme == "https", "--" + scheme) : std::unexpected(at.error());
    if (!port)
      return std::unexpected(port.error());
    urls.push_back(url_of(scheme, at->host, *port));
  }
  http->start();
  return {};
}

running_gateway::state::~state() {
  shared.is_stopping = true;
  if (mqtt)
    mqtt->stop_accepting();
  // The first pause lets the accounts take the packets that have arrived.
  const auto until = in(5s);
  do
    std::this_thread::sleep_for(50ms);
  while ((shared.counts.messages_queued > 0 || shared.counts.acknowledgements_queued > 0) && in({}) < until);
  shared.stopped.request_stop();
  shared.file_jobs.stop();
  shared.node_jobs.stop();
  if (http)
    http->stop();
  cluster.stop();
  nodes.stop();
  if (root) {
    const auto ended = std::make_shared<std::promise<void>>();
    const auto over = ended->get_future();
    root->attach_functor([ended] { ended->set_value(); });
    caf::anon_send_exit(root, caf::exit_reason::user_shutdown);
    over.wait();
  }
  mqtt.reset();
  forwarded.reset();
  system.await_all_actors_done();
  shared.webhooks.reset();
  shared.disk->flush();
}

running_gateway::running_gateway(std::unique_ptr<state> started) : state_{std::move(started)} {}
running_gateway::~running_gateway() = default;

result<std::unique_ptr<running_gateway>> running_gateway::start(gateway_settings settings,
                                                                replicated_parts replicated) {
  for (const auto& url : settings.access.urls)
    if (const auto parsed = client_core::parse_node_url(url); !parsed)
      return std::unexpected(parsed.error());
  const auto& home = settings.access.home;
  auto parts = std::move(replicated);
  if (!parts.disk) {
    parts = {std::make_shared<node_sessions>(settings.access, false), std::make_unique<threaded_store>()};
    if (const auto opened = home.make_directories().and_then([&] { return parts.disk->open(home.store()); }); !opened)
      return std::unexpected(opened.error());
  }
  std::error_code left_over;
  std::filesystem::remove_all(home.spool(), left_over);
  auto started = std::make_unique<state>(std::move(settings), std::move(parts));
  return started->load_certificate()
      .transform([&] { started->start_actors(); })
      .and_then([&] { return started->listen_for_mqtt(); })
      .and_then([&] { return started->listen_for_forwarded(); })
      .and_then([&] { return started->listen_for_http(); })
      .transform([&] { started->start_backups(); })
      .transform([&] { return std::unique_ptr<running_gateway>{new running_gateway{std::move(started)}}; });
}

std::vector<std::string> running_gateway::listening() const { return state_->urls; }

result<descriptor> running_gateway::accept_forwarded(client_protocol protocol, const forwarded_client& client) {
  if (protocol == client_protocol::http)
    return state_->http->adopt(client.address, client.certificate);
  return connect_as_proxy(state_->forwarded->listening().at(protocol == client_protocol::mqtt ? 0 : 1).port, client,
                          state_->proxy_secret);
}

void running_gateway::reload() {
  const auto loaded = state_->load_certificate().and_then([&] { return state_->mqtt->reload(state_->for_mqtt); });
  if (!loaded)
    log_warning("certificate_not_reloaded", {}, log_field("reason", render(loaded.error())));
}

} // namespace signet::gateway
