#include "gateway/core/device_state.hpp"

#include "messages/mqtt/topics.hpp"

#include <ranges>

namespace signet::gateway {
namespace {

/// A client that reconnects within these times has never been offline.
constexpr std::chrono::seconds reconnect_time{5}, reconnect_time_after_restart{30}, online_time_of_sender{600};
constexpr std::chrono::seconds presence_keep_alive_period{15}, device_save_period{1};
/// After a crash, a client that was connected was last seen at most this long before.
constexpr std::chrono::hours sighting_period{1};

std::string credential_text(const account_config& account, const credential& proof) {
  if (!proof.certificate.empty())
    return "certificate 0x" + parse_serial_number(proof.certificate).value_or("");
  return password_mark(account, proof.password_hash);
}

} // namespace

device_state::device_state(account_context& context)
    : context_{context}, record_{read_device_record(context.shared.disk.read(), context.config->id)},
      leaves_at_{record_.is_online ? context.now() + reconnect_time_after_restart : deadline{}},
      connected_gauge_{context.shared.counts.accounts_connected} {
  has_changed_ = std::exchange(record_.connections, 0) > 0;
  note_credentials();
  context.presence.is_watched = record_.is_watched;
}

void device_state::note_connection(const std::string& address, const std::string& client_id, const credential& proof) {
  if (record_.connections++ == 0)
    record_.connected_ms = value(context_.wall());
  show(address, client_id, proof);
  next_sighting_ = {};
  ++connections_[record_.credential];
  note_credentials();
  connected_gauge_.set(1);
}

void device_state::show(const std::string& address, const std::string& client_id, const credential& proof) {
  record_.address = address;
  record_.client = client_id;
  record_.credential = credential_text(*context_.config, proof);
  has_changed_ = true;
}

void device_state::note_credentials() {
  constexpr std::size_t listed_max = 16; // passwords come last in the order of the map
  record_.credentials = connections_ | std::views::keys | std::views::reverse | std::views::take(listed_max) |
                        std::ranges::to<std::vector>();
}

void device_state::note_disconnection(const credential& proof) {
  if (const auto used = credential_text(*context_.config, proof); --connections_.at(used) == 0)
    connections_.erase(used);
  note_credentials();
  record_.seen_ms = value(context_.wall());
  has_changed_ = true;
  if (--record_.connections > 0)
    return;
  leaves_at_ = context_.now() + reconnect_time;
  connected_gauge_.set(0);
}

void device_state::note_refusal(const std::string& what) {
  constexpr std::size_t text_bytes_max = 500;
  record_.refused_ms = value(context_.wall());
  record_.refusal = what.substr(0, text_bytes_max);
  while (!mqtt::is_utf8(record_.refusal))
    record_.refusal.pop_back();
  has_changed_ = true;
}

void device_state::advance() {
  while (record_.connections > 0 && context_.is_due(next_sighting_)) {
    next_sighting_ = context_.now() + sighting_period;
    record_.seen_ms = value(context_.wall());
    has_changed_ = true;
  }
  follow_presence();
  if (has_changed_ && (context_.shared.is_stopping || context_.is_due(next_save_)))
    save();
}

void device_state::follow_presence() {
  auto& presence = context_.presence;
  has_changed_ |= std::exchange(record_.is_watched, presence.is_watched) != presence.is_watched;
  if (std::exchange(presence.has_sent, false) && record_.seen_ms == 0)
    leaves_at_ = context_.now() + online_time_of_sender;
  const bool is_online = presence.is_watched && (record_.connections > 0 || !context_.is_due(leaves_at_));
  if (is_running_ || context_.shared.is_stopping || (!is_online && !record_.is_online))
    return;
  if ((is_online == record_.is_online || failures_ > 0) && !context_.is_due(next_step_))
    return;
  presence.is_opening = !std::exchange(record_.is_online, true);
  has_changed_ |= presence.is_opening;
  is_running_ = true;
  context_.out.show_presence({is_online});
}

void device_state::finish_presence(const presence_shown& done) {
  is_running_ = context_.presence.is_opening = false;
  if (!done.how) {
    log_cluster_problem("presence_stalled", context_.subject(), done.how.error());
    next_step_ = context_.now() + retry_delay(done.how.error(), ++failures_, context_.shared.random);
    return;
  }
  failures_ = 0;
  next_step_ = context_.now() + presence_keep_alive_period;
  has_changed_ |= std::exchange(record_.is_online, done.is_online) != done.is_online;
}

void device_state::save() {
  next_save_ = context_.now() + device_save_period;
  if (!context_.shared.disk.check_space())
    return;
  has_changed_ = false;
  context_.add_changes(
      {{row_change::kind::put, table::devices, context_.key({}), to_bytes(as_bytes(to_json_text(record_)))}}, false);
}

} // namespace signet::gateway
