#include "gateway/replicated_gateway.hpp"

#include "gateway/replication/forwarder.hpp"
#include "gateway/replication/mirror_job.hpp"
#include "gateway/replication/replicated_home.hpp"
#include "gateway/replication/standby.hpp"
#include "gateway/store/threaded_store.hpp"
#include "messages/envelope/labels.hpp"

#include <boost/asio/ip/host_name.hpp>
#include <fcntl.h>
#include <spdlog/spdlog.h>
#include <sys/file.h>
#include <sys/resource.h>

namespace signet::gateway {
namespace {

constexpr std::chrono::milliseconds lease_poll_period{200}, holder_probe_period{400};

bool keeps_running() { return !client_core::runtime::current().is_interrupted(); }

/// The lock shows that an earlier process with the same name has ended.
result<descriptor> lock_home(const gateway_home& home) {
  descriptor out{::open((home.directory() / "run.lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)};
  if (!out)
    return fail_with_errno("cannot write to " + home.directory().string(), errno);
  if (::flock(out.get(), LOCK_EX | LOCK_NB) != 0)
    return fail(ec::locked, "a gateway is already running in " + home.directory().string() + "; stop it first");
  return out;
}

std::string process_name(const gateway_home& home) {
  const auto place = boost::asio::ip::host_name() + ":" + std::filesystem::absolute(home.directory()).string();
  return hash(label::state, as_bytes(place)).hex().substr(0, 16);
}

void raise_descriptor_limit() {
  rlimit descriptors{};
  ::getrlimit(RLIMIT_NOFILE, &descriptors);
  descriptors.rlim_cur = descriptors.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &descriptors);
}

} // namespace

struct replicated_gateway::state {
  state(gateway_settings from, standby_settings with, std::shared_ptr<const link_tls> link, descriptor locked)
      : settings{std::move(from)}, how{std::move(with)}, tls{std::move(link)}, lock{std::move(locked)} {}
  ~state();
  status load_certificate();
  status listen();
  void keep_lease();
  std::shared_ptr<cluster_replica> wait_for_lease();
  std::optional<admin::gateway_status> note(const result<admin::gateway_status>& now);
  bool probe(const admin::gateway_status& now);
  status serve(const std::shared_ptr<cluster_replica>& held);
  [[noreturn]] void give_up(std::string_view why) const;

  gateway_settings settings;
  standby_settings how;
  const std::shared_ptr<const link_tls> tls;
  const descriptor lock;
  replicated_home home{settings.access};
  mirror_job files{home.mirror};
  forwarder relay{tls, home.codec.gateway()};
  std::vector<std::string> urls;
  std::string name, problem; // as a holder; what was last logged of the cluster
  endpoint own_link;
  std::uint64_t probed_epoch = 0;
  deadline next_probe{};
  std::atomic<std::shared_ptr<cluster_replica>> replica;
  std::mutex mutex; // for `running`
  std::unique_ptr<running_gateway> running;
  fiber_pool starter{1, 1}, watchdog{1, 1}, lease{1, 1};
};

status replicated_gateway::state::load_certificate() {
  if (settings.certificate.empty())
    return {};
  return tls_context::load(settings.certificate, settings.key, settings.client_authority).transform([&](auto loaded) {
    relay.set_certificate(std::move(loaded));
  });
}

/// A free port is selected once, so that the running gateway has the same one.
status replicated_gateway::state::listen() {
  using enum client_protocol;
  for (const auto& [scheme, address, protocol, uses_tls] : {std::tuple{"mqtt", &settings.mqtt, mqtt, false},
                                                            {"mqtts", &settings.mqtts, mqtt, true},
                                                            {"ws", &settings.ws, ws, false},
                                                            {"wss", &settings.wss, ws, true},
                                                            {"http", &settings.http, http, false},
                                                            {"https", &settings.https, http, true}}) {
    if (address->empty())
      continue;
    const auto port = parse_listener(*address).and_then(
        [&](const endpoint& at) { return relay.listen(at, protocol, uses_tls, "--" + std::string{scheme}); });
    if (!port)
      return std::unexpected(port.error());
    *address = address->substr(0, address->rfind(':') + 1) + std::to_string(*port);
    urls.push_back(scheme + ("://" + *address));
  }
  const auto link = how.link.empty() ? "127.0.0.1:0" : how.link;
  const auto at = parse_endpoint(link).and_then(
      [&](const endpoint&) { return parse_listener(how.listener.empty() ? listener_for_link(link) : how.listener); });
  return at.and_then([&](const endpoint& where) { return relay.listen_for_standbys(where); })
      .transform([&](std::uint16_t port) {
        own_link = {!at->is_wildcard() ? at->host : at->host == "::" ? "::1" : "127.0.0.1", port};
        const auto host = link.substr(0, link.rfind(':') + 1);
        name =
            holder_text(process_name(settings.access.home), link.ends_with(":0") ? host + std::to_string(port) : link);
      });
}

std::optional<admin::gateway_status> replicated_gateway::state::note(const result<admin::gateway_status>& now) {
  if (const auto text = now ? "" : reason_of(now.error());
      std::exchange(problem, text) != text && !now && keeps_running())
    log_warning("lease_unknown", {}, log_field("reason", text));
  if (now)
    files.note_edit(now->edited);
  return now ? std::optional{*now} : std::nullopt;
}

/// Returns whether the holder responds.
bool replicated_gateway::state::probe(const admin::gateway_status& now) {
  if (std::exchange(probed_epoch, now.epoch) != now.epoch) {
    relay.note_takeover();
    next_probe = {};
  }
  if (now.holder.empty() || now.holder == name || in({}) < next_probe)
    return true;
  const auto holder = probe_holder(*tls, home.codec.gateway(), now.holder);
  if (!holder)
    return false;
  if (std::exchange(next_probe, in(holder_probe_period)) == deadline{})
    spdlog::info("forwarding to={}:{} epoch={}", holder->at.host, holder->at.port, now.epoch);
  relay.set_holder(holder->at);
  return true;
}

std::shared_ptr<cluster_replica> replicated_gateway::state::wait_for_lease() {
  standby waiting{*home.sessions, home.codec, name};
  for (auto known_until = in(lease_period / 4); keeps_running(); client_core::pause_for(lease_poll_period)) {
    const auto now = note(accepted(home.sessions->ask(gateway_frame::kind::status, {})));
    if (now)
      known_until = in(lease_period / 2);
    relay.set_informed(in({}) <= known_until);
    if (auto held = now ? waiting.step(*now, probe(*now)) : nullptr)
      return held;
    // Its clients may be waiting for a holder that has been replaced.
    if (in({}) > known_until && std::exchange(probed_epoch, 0) != 0)
      relay.note_takeover();
  }
  return nullptr;
}

void replicated_gateway::state::keep_lease() {
  const auto held = wait_for_lease();
  if (!held)
    return;
  replica = held;
  relay.note_takeover();
  watchdog.run([this, held] {
    for (; keeps_running(); client_core::pause_for(lease_poll_period))
      if (!held->is_current())
        give_up(held->loss());
  });
  starter.run([this, held] {
    if (const auto served = serve(held); !served && keeps_running()) {
      (void)held->release();
      client_core::pause_for(std::chrono::seconds{1}); // for another process to take the lease
      give_up(reason_of(served.error()));
    }
  });
  for (; keeps_running(); client_core::pause_for(lease_poll_period))
    note(held->renew());
}

status replicated_gateway::state::serve(const std::shared_ptr<cluster_replica>& held) {
  const auto& directory = settings.access.home;
  const auto cache = directory.replication().value_or(admin::gateway_replication{}).cache;
  replicated_parts parts{home.sessions, std::make_unique<threaded_store>()};
  auto from = settings;
  from.access.options.secure_keys = [this](const client_core::own_identity& who) {
    return files.synchronize(who.name);
  };
  const auto loaded = files.synchronize().and_then([&] {
    return parts.disk->open_replicated(cache.empty() ? directory.directory() / "cache" : std::filesystem::path{cache},
                                       held, std::bind_front(&cluster_replica::load, held));
  });
  if (!loaded)
    return loaded;
  relay.close_listeners();
  const std::lock_guard starting{mutex};
  return running_gateway::start(std::move(from), std::move(parts)).transform([&](auto started) {
    running = std::move(started);
    const auto edited = [this, held](client_protocol protocol) {
      const bool serves = protocol == client_protocol::probe ? held->is_responsive() : held->is_current();
      return serves ? std::optional{files.edited()} : std::nullopt;
    };
    relay.serve({edited, std::bind_front(&running_gateway::accept_forwarded, running.get())});
    relay.set_holder(own_link);
    spdlog::info("gateway_active");
  });
}

void replicated_gateway::state::give_up(std::string_view why) const {
  spdlog::warn("lease_lost{}", log_field("reason", why));
  spdlog::default_logger()->flush();
  how.start_anew();
  std::unreachable();
}

replicated_gateway::state::~state() {
  if (!replica.load())
    lease.stop();
  starter.stop();
  if (running)
    relay.serve({});
  running.reset();
  lease.stop();
  if (const auto held = replica.load())
    (void)held->release();
  watchdog.stop();
  relay.stop();
}

replicated_gateway::replicated_gateway(std::unique_ptr<state> started) : state_{std::move(started)} {}
replicated_gateway::~replicated_gateway() = default;

result<std::unique_ptr<replicated_gateway>> replicated_gateway::start(gateway_settings settings, standby_settings how) {
  raise_descriptor_limit();
  auto locked = lock_home(settings.access.home);
  auto tls = locked.and_then([&](const auto&) { return link_tls::make(*settings.access.options.gateway_key); });
  if (!tls)
    return std::unexpected(tls.error());
  auto made = std::make_unique<state>(std::move(settings), std::move(how), std::move(*tls), std::move(*locked));
  return made->load_certificate().and_then([&] { return made->listen(); }).transform([&] {
    made->relay.start();
    made->lease.run([started = made.get()] { started->keep_lease(); });
    return std::unique_ptr<replicated_gateway>{new replicated_gateway{std::move(made)}};
  });
}

std::vector<std::string> replicated_gateway::listening() const { return state_->urls; }

void replicated_gateway::reload() {
  if (const std::lock_guard lock{state_->mutex}; state_->running)
    return state_->running->reload();
  if (const auto loaded = state_->load_certificate(); !loaded)
    log_warning("certificate_not_reloaded", {}, log_field("reason", render(loaded.error())));
}

} // namespace signet::gateway
