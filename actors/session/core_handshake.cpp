// Before the client is attached: CONNECT, the proof, the entry that opens the session, the old connection.

#include "actors/session/core.hpp"
#include "messages/mqtt/gateway_frames.hpp"
#include "actors/session/invitation_rules.hpp"
#include "actors/delivery/unwritten.hpp"

#include <array>

namespace signet {

using mqtt::property_id;
using mqtt::reason_code;

namespace {
// Codes that a CONNACK may carry; anything else is told as a protocol error.
reason_code connack_code(reason_code code) {
  constexpr std::array<std::uint8_t, 22> allowed{0x80, 0x81, 0x82, 0x83, 0x84, 0x85, 0x86, 0x87, 0x88, 0x89, 0x8A,
                                                 0x8C, 0x90, 0x95, 0x97, 0x99, 0x9A, 0x9B, 0x9C, 0x9D, 0x9F, 0x9F};
  for (const auto each : allowed)
    if (static_cast<std::uint8_t>(code) == each)
      return code;
  return reason_code::protocol_error;
}
} // namespace

void session_core::refuse(reason_code code) {
  put(out::send{make_refusal(connack_code(code), facts_.version, now_.wall)});
  close_silently();
}

void session_core::log_in(const disproved& why) {
  if (why.detail != unauthorized_gateway)
    put(out::report{why.kind, why.subject, why.object, why.detail});
  if (why.rate_limited)
    return refuse(reason_code::connection_rate_exceeded);
  if (!why.blameless)
    around_.gate.login_failed(now_.steady);
  refuse_login(why.detail);
}

/// Three reasons are told. All lie behind a signature that holds, and say nothing of anybody else.
void session_core::refuse_login(std::string_view why) {
  const bool banned = why == name(ec::banned);
  auto refusal = make_refusal(banned && v5() ? reason_code::banned : reason_code::not_authorized, facts_.version, now_.wall);
  if (v5() && (banned || why == name(ec::not_invited) || why == invitation_expired))
    refusal.props.add(property_id::reason_string, std::string{why});
  put(out::send{std::move(refusal)});
  close_silently();
}

void session_core::on(in::started&) {
  put(out::allow{link_state::connecting, settings_.connect_bytes_max});
  life_.begin_step(now_.steady, settings_.first_packet_ms);
}

void session_core::take_connect(mqtt::connect& packet) {
  connect_seen_ = true;
  facts_.version = packet.version;
  auto facts = read_connect(packet, settings_, around_.proofs.channel);
  if (!facts) {
    report(security_kind::login_failed, facts.error().detail);
    return refuse(facts.error().code);
  }
  facts_ = std::move(*facts);
  follow(login_.take_connect(packet, facts_, means(), around_.random));
}

void session_core::follow(session_login::next what) {
  std::visit([this](auto& next) { log_in(std::move(next)); }, what);
}

void session_core::log_in(signature_task task) {
  phase_ = phase::checking;
  life_.begin_step(now_.steady, settings_.proof_ms);
  put(out::verify{std::move(task)});
}

void session_core::on(in::verified& answer) {
  if (phase_ != phase::checking)
    return;
  if (!answer.found)
    return no_verifier();
  follow(login_.take_findings(std::move(*answer.found), means()));
}

// Told like every other limit: it depends on how many ask, never on who.
void session_core::no_verifier() {
  report(security_kind::rate_limit, "verifier");
  refuse(reason_code::connection_rate_exceeded);
}

void session_core::log_in(mqtt::auth challenge) {
  phase_ = phase::proving;
  life_.begin_step(now_.steady, settings_.proof_ms);
  put(out::allow{link_state::proving, settings_.proof_bytes_max});
  put(out::send{std::move(challenge)});
}

void session_core::take_proof(mqtt::auth& packet) {
  if (auto task = login_.take_answer(packet, around_.gate))
    return log_in(std::move(*task));
  report(security_kind::malformed_packet, "auth");
  refuse(reason_code::protocol_error);
}

void session_core::welcome_gateway(const public_key& key) {
  around_.gate.authenticated();
  put(out::allow{link_state::attached, gateway_packet_bytes_max});
  mqtt::connack welcome;
  login_.vouch_for_others(welcome, facts_.packet_bytes_max, means());
  send(std::move(welcome));
  put(out::give_credit{std::exchange(credit_held_, 0)});
  put(out::serve_gateway{key});
  phase_ = phase::closed;
}

void session_core::log_in(proven who) {
  if (who.is_gateway())
    return welcome_gateway(who.key.device);
  key_ = who.key;
  expires_ = who.expires;
  phase_ = phase::opening;
  life_.end_step();
  put(out::open_session{{key_, expires_, who.token, std::move(who.identity), who.invitation}});
}

void session_core::on(in::opening_answered& answer) {
  if (phase_ != phase::opening)
    return;
  if (answer.outcome.problem != ec::ok) {
    // It may be in the log all the same: then its row ends with its proof, or when the client comes again.
    if (lost_)
      return close_silently();
    // Without a majority here there may be one elsewhere; of everything else another node would say the same.
    return refuse(answer.outcome.problem == ec::not_leader ? reason_code::use_another_server
                                                           : reason_code::server_unavailable);
  }
  const auto& applied = answer.outcome.answer;
  if (applied.code != ec::ok) {
    if (applied.code != ec::token_spent)
      around_.gate.login_failed(now_.steady);
    if (applied.code != ec::token_spent && applied.code != ec::key_collision)  // apply has recorded those
      report(security_kind::login_failed, name(applied.code));
    return lost_ ? close_silently() : refuse_login(name(applied.code));
  }
  epoch_ = applied.epoch;
  if (is_unwritten(epoch_)) {
    facts_.clean_start = true;
    facts_.expiry_lowered = std::exchange(facts_.expiry_s, 0) > 0;
  }
  phase_ = phase::attaching;
  put(out::attach{key_, epoch_, applied.replaced_epoch, facts_.clean_start});
}

void session_core::on(in::attached& answer) {
  if (phase_ != phase::attaching)
    return;
  if (!answer.accepted)  // a newer connection of this client id has come meanwhile
    return lost_ ? close_silently() : refuse(reason_code::server_busy);

  const auto cursor = around_.reads.cursor_of(key_.identity, key_.device);
  payload_bytes_max_ = delivery_bytes_max();
  bool present = false;
  if (answer.state && !facts_.clean_start) {
    const auto& state = *answer.state;
    // Packed with another limit, the publishes in flight would hold other positions under the same packet ids.
    present = state.device == key_.device && state.payload_bytes_max == payload_bytes_max_ &&
              count_unacknowledged(state.in_flight) <= facts_.receive_maximum && (!state.subscribed.watches() || may_watch());
  }
  if (present) {
    subscribed_ = answer.state->subscribed;
    resend_bytes_max_ = answer.state->payload_bytes_max;
    delivery_.resume(*answer.state, cursor, facts_.receive_maximum);
    resumed_ = true;
  } else {
    delivery_.start(cursor, facts_.receive_maximum);
  }
  phase_ = phase::attached;
  // Of a new session its client has never heard. Told later that it is present, it would count on subscriptions made elsewhere.
  if (lost_)
    return leave("link_lost", present);
  around_.gate.authenticated();
  life_.proved(now_, expires_);
  life_.keep_alive(now_.steady, facts_.keep_alive_s);
  put(out::limit_output{facts_.packet_bytes_max});
  put(out::allow{link_state::attached, settings_.inbound_packet_bytes});
  auto welcome = make_connack(facts_, settings_, present, expires_, now_.wall);
  login_.vouch_for_others(welcome, facts_.packet_bytes_max, means());
  send(std::move(welcome));
  put(out::follow{key_.identity});
  if (subscribed_.has(topic_role::inbox)) {
    inbox_asked_ = true;
    put(out::ask_inbox{});
  }
  if (subscribed_.watches())
    begin_watching();
  auto early = std::exchange(early_, {});
  for (auto& packet : early)
    if (phase_ == phase::attached)
      take_attached(packet);
  if (phase_ == phase::attached && credit_held_ > 0 && !inbound_.full())
    put(out::give_credit{std::exchange(credit_held_, 0)});
}

} // namespace signet
