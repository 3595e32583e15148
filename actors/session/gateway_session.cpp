#include "actors/session/gateway_session.hpp"

#include "actors/bridge/link_messages.hpp"
#include "storage/views/gateways.hpp"
#include "storage/views/level.hpp"

namespace signet {
namespace {

constexpr std::chrono::seconds gateway_check_period{1};
/// A gateway sends a request every second.
constexpr std::uint64_t gateway_silence_ms_max = 30'000;

std::shared_ptr<gateway_output> make_gateway_output(caf::event_based_actor* self, const session_settings& settings,
                                                    const client_link_ptr& link) {
  const auto packet_bytes = std::min<std::size_t>(settings.output_pause_bytes / 2, 256 << 10);
  return std::make_shared<gateway_output>(link, packet_bytes, [address = self->address()] {
    if (const auto session = caf::actor_cast<caf::actor>(address))
      caf::delayed_anon_send(session, std::chrono::milliseconds{1}, drain_atom_v);
  });
}

} // namespace

gateway_session::gateway_session(caf::event_based_actor* self, session_services_ptr services,
                                 const client_link_ptr& link, const public_key& key)
    : self_{self}, services_{std::move(services)}, key_{key}, output_{make_gateway_output(self, services_->settings,
                                                                                          link)},
      requests_{self, *services_, key, output_}, logins_{self, *services_}, last_heard_{services_->clock->steady()} {
  self_->delayed_send(self_, gateway_check_period, status_asked{});
}

gateway_session::~gateway_session() {
  output_->link->close();
  while (!channels_.empty())
    end(channels_.begin());
}

/// Timers of the login may still arrive.
caf::behavior gateway_session::make_behavior() {
  return {[this](const packets_arrived& read) { receive(read); },
          [this](const packets_malformed&) { self_->quit(); },
          [this](const link_lost&) { self_->quit(); },
          [this](login_asked& what) { return logins_.add(std::move(what.opening)); },
          [this](follow_atom) { logins_.propose_due(); },
          [this](drain_atom) { output_->retry(); },
          [this](status_asked) { check(); },
          [](tick_atom) {},
          [](turn_atom) {}};
}

void gateway_session::receive(const packets_arrived& read) {
  last_heard_ = services_->clock->steady();
  if (!std::ranges::all_of(read.packets, [this](const mqtt::packet& each) { return take(each); }))
    return self_->quit();
  output_->link->done(read.credit);
}

bool gateway_session::take(const mqtt::packet& packet) {
  const auto* const publish = std::get_if<mqtt::publish>(&packet);
  const auto frames =
      publish != nullptr && publish->topic == gateway_topic ? parse_gateway_frames(publish->payload) : std::nullopt;
  return frames && std::ranges::all_of(*frames, [this](const gateway_frame& each) { return take(each); });
}

bool gateway_session::take(const gateway_frame& frame) {
  using enum gateway_frame::kind;
  if (frame.what == open)
    return this->open(frame.number);
  if (frame.what >= status)
    return requests_.take(frame);
  if (frame.what != data && frame.what != close && frame.content.size() != sizeof(std::uint32_t))
    return false;
  if (frame.what == fence) {
    // A node below this level would ignore the fence.
    const bool is_known = output_->fence.load().gateway != 0 ||
                          storage::find_level(services_->disk->read()) >= storage::level_of_gateway_state;
    if (is_known)
      output_->fence = {static_cast<std::uint16_t>(frame.number), read_u32(frame.content.data())};
    return is_known;
  }
  const auto found = channels_.find(frame.number);
  if (found == channels_.end()) // it has ended here first
    return true;
  if (frame.what == credit)
    found->second.link->take_credit(read_u32(frame.content.data()));
  else if (frame.what == close || !found->second.link->take(frame.content))
    end(found);
  return true;
}

bool gateway_session::open(std::uint32_t number) {
  const auto link = std::make_shared<gateway_channel>(
      output_, number, 2 * services_->settings.output_pause_bytes + services_->settings.outbound_packet_bytes);
  const auto [added, is_new] = channels_.try_emplace(number, link);
  if (!is_new)
    return false;
  link->gateway = self_->address();
  link->gateway_key = key_;
  added->second.session = spawn_session(self_->system(), services_, link);
  link->session = added->second.session.address();
  return true;
}

void gateway_session::end(channel_map::iterator which) {
  which->second.link->close();
  caf::anon_send(which->second.session, link_lost{"its gateway has closed the channel"});
  channels_.erase(which);
}

void gateway_session::check() {
  const bool is_authorized = std::ranges::contains(storage::read_gateways(services_->disk->read()), key_);
  const bool is_silent = services_->clock->steady() > last_heard_ + gateway_silence_ms_max;
  // A node that stops closes the link without link_lost, and then waits for this actor.
  if (!is_authorized || is_silent || output_->link->is_closed())
    return self_->quit();
  std::erase_if(channels_, [](const auto& each) { return each.second.link->is_closed(); });
  self_->delayed_send(self_, gateway_check_period, status_asked{});
}

} // namespace signet
