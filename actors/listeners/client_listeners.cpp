#include "actors/listeners/client_listeners.hpp"

#include "actors/files/download.hpp"
#include "actors/session/admission.hpp"
#include "actors/supervision/guard.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/stateful_actor.hpp>
#include <spdlog/spdlog.h>

namespace signet {

namespace {

void add_listener(std::vector<listen_at>& out, channel_kind kind, const std::string& text,
                  const listener_settings& from) {
  if (text.empty())
    return;
  auto parsed = parse_listener(text);
  if (!parsed)
    return; // settings have been checked
  listen_at at;
  at.kind = kind;
  at.address = parsed->host;
  at.port = parsed->port;
  at.certificate = from.certificate;
  at.key = from.key;
  at.origins = from.origins;
  out.push_back(std::move(at));
}

bridge_settings bridge_settings_from(const node_settings& settings) {
  bridge_settings out;
  add_listener(out.listeners, channel_kind::tcp, settings.listen.mqtt, settings.listen);
  add_listener(out.listeners, channel_kind::tls, settings.listen.mqtts, settings.listen);
  add_listener(out.listeners, channel_kind::ws, settings.listen.ws, settings.listen);
  add_listener(out.listeners, channel_kind::wss, settings.listen.wss, settings.listen);
  if (!settings.gateway.all().empty())
    add_listener(out.listeners, channel_kind::tcp, "127.0.0.1:0", settings.listen);
  for (const auto& each : settings.listen.proxies)
    if (const auto range = parse_address_range(each))
      out.proxies.push_back(*range);
  const auto& limits = settings.limits;
  out.limits.connections_max = static_cast<std::size_t>(limits.connections);
  out.limits.strangers_per_address_max = static_cast<std::size_t>(limits.unauthenticated_per_address);
  out.limits.strangers_loopback_max = static_cast<std::size_t>(limits.unauthenticated_loopback);
  out.first_packet_bytes_max = session_settings{}.connect_bytes_max;
  out.out_bytes_max = static_cast<std::size_t>(limits.output_buffer_bytes);
  return out;
}

struct client_listeners_state {
  static inline const char* name = "front door";
  std::shared_ptr<bridge> held;
  std::function<std::shared_ptr<bridge>()> open;
  ~client_listeners_state() {
    if (held)
      held->stop();
  }
};
caf::behavior keep_listeners(caf::stateful_actor<client_listeners_state>* self, std::shared_ptr<bridge> held,
                             std::function<std::shared_ptr<bridge>()> open, replica_actor replica) {
  supervision::guard(self);
  self->state.held = std::move(held);
  self->state.open = std::move(open);
  if (!self->state.held)
    caf::anon_send(replica, watch_atom_v, caf::actor_cast<caf::actor>(self));
  return {[self](const leadership& now) {
    if (!self->state.held && now.majority && !now.restoring)
      self->state.held = self->state.open();
  }};
}

} // namespace

caf::actor client_listeners::open(caf::actor_system& system, const node_settings& settings,
                                  const std::shared_ptr<session_services>& services) {
  {
    const std::lock_guard lock(mutex_);
    take(settings, *services);
  }
  auto open = [this, &system] {
    std::unique_lock lock(mutex_);
    auto made = std::make_shared<bridge>(how_);
    auto opened = made->start(
        [this, &system](client_link_ptr link) { return spawn_session(system, services_.load(), std::move(link)); });
    if (opened)
      bridge_ = made;
    lock.unlock();
    tell_first(opened); // after the bridge has started: whoever waits asks at once where it listens
    if (!opened)
      throw std::runtime_error(render(opened.error()));
    restoring = false;
    if (joining.exchange(false))
      for (const auto& [url, port] : listening())
        spdlog::info("joined listening={}", url);
    return made;
  };
  // An address that cannot be bound must fail the start, also if the listeners open later.
  const auto try_addresses = [this] {
    const std::lock_guard lock(mutex_);
    return bridge{how_}.start([](const client_link_ptr&) { return caf::actor{}; });
  };
  std::shared_ptr<bridge> made;
  if (joining || restoring)
    tell_first(try_addresses());
  else
    made = open();
  return system.spawn<caf::detached>(keep_listeners, made, std::function<std::shared_ptr<bridge>()>{open},
                                     services->replica);
}

void client_listeners::take(const node_settings& settings, session_services services) {
  how_ = bridge_settings_from(settings);
  has_gateway_ = !settings.gateway.all().empty();
  how_.downloads = [files = services.files](bytes_view request) { return answer_download(files, request); };
  services.settings = session_settings_from(settings);
  services.gate->set_limits(admission_settings_from(settings));
  services_ = std::make_shared<const session_services>(std::move(services));
}

status client_listeners::reload(const node_settings& settings) {
  const std::lock_guard lock(mutex_);
  if (bridge_)
    if (auto taken = bridge_->reload(bridge_settings_from(settings)); !taken)
      return taken;
  if (const auto services = services_.load())
    take(settings, *services);
  return {};
}

void client_listeners::tell_first(const status& opened) {
  if (!std::exchange(first_told_, true))
    first_.set_value(opened);
}

status client_listeners::wait_for_first() {
  if (first_known_.wait_for(std::chrono::seconds{30}) != std::future_status::ready)
    return fail(ec::internal, "the actors did not start within 30 s");
  return first_known_.get();
}

void client_listeners::close() {
  const std::lock_guard lock(mutex_);
  if (bridge_)
    bridge_->stop();
  bridge_.reset();
  services_.store(nullptr); // they hold actors
}

std::shared_ptr<bridge> client_listeners::standing() const {
  const std::lock_guard lock(mutex_);
  return bridge_;
}

std::vector<std::pair<std::string, std::uint16_t>> client_listeners::listening() const {
  auto out = all_listening();
  if (has_gateway_ && !out.empty())
    out.pop_back();
  return out;
}

std::string client_listeners::gateway_url() const {
  const auto all = all_listening();
  return has_gateway_ && !all.empty() ? all.back().first : std::string{};
}

std::vector<std::pair<std::string, std::uint16_t>> client_listeners::all_listening() const {
  std::vector<std::pair<std::string, std::uint16_t>> out;
  if (const auto open_bridge = standing())
    for (const auto& at : open_bridge->listening()) {
      const bool v6 = at.address.find(':') != std::string::npos;
      out.push_back({std::string(scheme_of(at.kind)) + "://" + (v6 ? "[" + at.address + "]" : at.address) + ":" +
                         std::to_string(at.port),
                     at.port});
    }
  return out;
}

} // namespace signet
