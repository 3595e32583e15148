#include "gateway/connection_actor.hpp"

#include "actors/bridge/link_messages.hpp"
#include "actors/supervision/guard.hpp"
#include "messages/actors.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>

namespace signet::gateway {
namespace {

class connection_state {
public:
  static inline const char* name = "connection";
  explicit connection_state(caf::event_based_actor* self) : self_{self} {}
  ~connection_state() { end(mqtt::reason_code::unspecified_error, "an internal error has ended the connection"); }

  void start(login_checker& logins, client_link_ptr link) {
    logins_ = &logins;
    peer_ = std::make_shared<mqtt_peer>(std::move(link));
    peer_->on_close = [address = self_->address()] {
      if (const auto self = caf::actor_cast<caf::actor>(address))
        caf::anon_send(self, link_lost{"the client has left, or does not read"});
    };
  }

  void take(packets_arrived& arrived) {
    last_heard_ = in({});
    const auto credit = std::make_shared<held_credit>(peer_, arrived.credit);
    if (account_)
      account_->post(input::packets_received{peer_, std::move(arrived.packets), credit});
    else if (auto* hello = std::get_if<mqtt::connect>(&arrived.packets.front()))
      log_in(std::move(*hello));
  }

  void refuse(const packets_malformed& wrong) {
    auto reason = wrong.what;
    if (wrong.reason == mqtt::reason_code::packet_too_large)
      reason += "; the limits are " + std::to_string(account_ ? packet_bytes_max : connect_bytes_max) +
                " bytes for this packet, and " + std::to_string(payload_bytes_max) + " for the payload of a message";
    log_warning("packet_refused", " from=" + peer_->link->source() + peer_->subject, log_field("reason", reason));
    if (!account_ && wrong.answer_as)
      peer_->refuse(*wrong.answer_as, wrong.reason, reason);
    end(wrong.reason, reason);
    // The link has released this actor, and closes when the actor ends. The account must first report the reason.
    self_->delayed_send(self_, std::chrono::seconds{account_ ? 5 : 0}, link_lost{});
  }

  void check_keep_alive() {
    if (peer_->held_bytes >= unread_credit_bytes) // the gateway has stopped reading, so the silence is not the client's
      last_heard_ = in({});
    const auto left = last_heard_ + silence_max_ - in({});
    if (left.count() <= 0)
      return end(mqtt::reason_code::keep_alive_timeout, "nothing has arrived within 1.5 times the keep alive");
    // A pending timer keeps the memory of an actor that has ended.
    self_->delayed_send(self_, std::min<std::chrono::nanoseconds>(left, std::chrono::minutes{1}), tick_atom_v);
  }

  /// The account closes the link after it has handled the earlier packets.
  void end(mqtt::reason_code code, const std::string& reason) {
    if (!peer_ || std::exchange(has_ended_, true))
      return;
    if (account_)
      account_->post(input::connection_ended{peer_, code, reason});
    else
      peer_->log_end(mqtt::name(code), reason);
    if (!account_ || !account_->config())
      peer_->link->close();
  }

private:
  /// The link resumes reading when half of its credit is free.
  static constexpr std::size_t unread_credit_bytes = link_credit_bytes / 2;

  void log_in(mqtt::connect hello) {
    if (const auto bytes_max = hello.props.find_number(mqtt::property_id::maximum_packet_size))
      peer_->link->limit_output(*bytes_max);
    if (hello.props.has(mqtt::property_id::authentication_method))
      return peer_->refuse(
          hello.version, mqtt::reason_code::bad_authentication_method,
          "this is a gateway, which takes a user name and a password; Signet's clients connect to a node");
    const auto password = std::exchange(hello.password, std::nullopt).value_or(bytes{});
    const auto user = logins_->check(hello.user_name.value_or(""), as_text(password), peer_->link->certificate(),
                                     peer_->link->source());
    if (!user) {
      const bool is_limited = user.error().code == ec::rate_limited;
      return peer_->refuse(hello.version,
                           is_limited ? mqtt::reason_code::connection_rate_exceeded
                                      : mqtt::reason_code::bad_user_name_or_password,
                           user.error().context);
    }
    account_ = user->handle;
    peer_->subject = log_field("account", user->config->name);
    peer_->client_id = hello.client_id;
    peer_->proof = user->proof;
    silence_max_ = std::chrono::milliseconds{hello.keep_alive_s * 1'500};
    account_->post(input::client_connected{peer_, std::move(hello)});
    if (silence_max_.count() > 0)
      check_keep_alive();
  }

  caf::event_based_actor* self_;
  login_checker* logins_ = nullptr;
  peer_ptr peer_;
  account_handle_ptr account_;
  deadline last_heard_{};
  std::chrono::milliseconds silence_max_{};
  bool has_ended_ = false;
};

caf::behavior run_connection(caf::stateful_actor<connection_state>* self, login_checker* logins, const store* disk,
                             client_link_ptr link) {
  supervision::guard(self);
  self->state.start(*logins, std::move(link));
  return {[self, disk](packets_arrived& arrived) { disk->is_current() ? self->state.take(arrived) : self->quit(); },
          [self](const packets_malformed& wrong) { self->state.refuse(wrong); },
          [self](const link_lost& lost) {
            self->state.end(mqtt::reason_code::unspecified_error, lost.why);
            self->quit();
          },
          [self](tick_atom) { self->state.check_keep_alive(); }};
}

} // namespace

caf::actor spawn_connection(caf::actor_system& system, login_checker& logins, const store& disk, client_link_ptr link) {
  return system.spawn(run_connection, &logins, &disk, std::move(link));
}

} // namespace signet::gateway
