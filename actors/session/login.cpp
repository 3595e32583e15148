#include "actors/session/login.hpp"

#include "messages/envelope/invitation.hpp"

namespace signet {

using mqtt::property_id;

session_login::next session_login::take_connect(const mqtt::connect& packet, const connect_facts& facts,
                                                const proof_attempt::means& with, random_source& random) {
  known_nodes_ = packet.props.find_user(known_nodes_property);
  const auto password = packet.password ? as_text(*packet.password) : std::string_view{};
  if (!facts.enhanced) {
    password_ = hash(label::token, as_bytes(password));
    if (with.gate.is_stale(*password_, with.now.steady))
      return disproved{security_kind::replayed_login, "again", {}, {}, false, true};
  }
  if (const auto key = public_key::parse(packet.props.find_user(gateway_property).value_or(""));
      key && facts.enhanced && with.reads.is_authorized_gateway(*key))
    with.gate.claim_gateway(gateway_.emplace(*key));
  if (!with.gate.may_try(with.now.steady))
    return disproved{security_kind::rate_limit, "failed_logins", {}, {}, true};
  if (!with.gate.may_verify(with.now.steady))
    return disproved{security_kind::rate_limit, "verifications", {}, {}, true};
  if (!facts.enhanced) {
    attempt_ = std::make_unique<proof_attempt>(packet.user_name.value_or(std::string{}), password, facts.client_id);
    return attempt_->first_task();
  }
  const auto hello = packet.props.find_binary(property_id::authentication_data).value_or(bytes_view{});
  auto challenge = challenger_.challenge(with.context, hello, facts.client_id, random);
  if (!challenge)
    return disproved{security_kind::login_failed, "malformed", {}, {}, false};
  return signature_task{std::move(*challenge)};
}

session_login::next session_login::take_findings(signature_findings found, const proof_attempt::means& with) {
  if (!attempt_) {
    mqtt::auth challenge;
    challenge.code = mqtt::reason_code::continue_authentication;
    challenge.props.add(property_id::authentication_method, std::string{login_method});
    challenge.props.add(property_id::authentication_data, std::move(found.challenge));
    for (const auto& each : vouchers(with))
      if (each.key == with.context.node_key.public_half() && known_nodes_->find(each.by.hex()) != std::string::npos) {
        challenge.props.add_user(std::string{voucher_property}, to_text(each));
        break; // an unauthenticated client gets 512 bytes
      }
    return challenge;
  }
  if (!with.gate.may_try(
          with.now.steady)) // who makes all his guesses at once learns no more than who makes them in turn
    return disproved{security_kind::rate_limit, "failed_logins", {}, {}, true};
  auto then = attempt_->go_on(found, with);
  if (auto* more = std::get_if<signature_task>(&then))
    return std::move(*more);
  attempt_.reset();
  auto& verdict = std::get<proof_verdict>(then);
  if (!verdict && password_ &&
      (verdict.error().kind == security_kind::replayed_login || verdict.error().detail == "token_expired"))
    with.gate.note_stale(*password_, with.now.steady);
  if (!verdict)
    return std::move(verdict.error());
  if (const auto& key = verdict->key; with.gate.storm_wait_ms(key, with.now.steady) > 0)
    return disproved{security_kind::takeover_storm, "refused", to_bytes(key.identity.view()),
                     to_bytes(key.device.view()), true};
  return std::move(*verdict);
}

std::vector<voucher> session_login::vouchers(const proof_attempt::means& with) const {
  return known_nodes_ ? with.reads.vouchers(with.now.wall) : std::vector<voucher>{};
}

void session_login::vouch_for_others(mqtt::connack& in, std::size_t packet_bytes_max,
                                     const proof_attempt::means& with) {
  constexpr std::size_t part_bytes_max = 200; // of a voucher, and of the rest of a CONNACK
  auto size = part_bytes_max;
  for (const auto& each : vouchers(with))
    if (each.by == with.context.node_key.public_half() && (size += part_bytes_max) <= packet_bytes_max)
      in.props.add_user(std::string{voucher_property}, to_text(each));
  for (const auto& url : known_nodes_ ? std::span{with.context.settings.member_urls} : std::span<const std::string>{})
    if ((size += url.size() + member_property.size() + 5) <= packet_bytes_max)
      in.props.add_user(std::string{member_property}, url);
  known_nodes_.reset();
}

std::optional<signature_task> session_login::take_answer(const mqtt::auth& packet, session_gate& gate) {
  const auto method = packet.props.find_text(property_id::authentication_method);
  if (packet.code != mqtt::reason_code::continue_authentication || !method || *method != login_method)
    return std::nullopt;
  if (gateway_) {
    const auto given = signature::parse(packet.props.find_user(gateway_property).value_or(""));
    const bool holds = given && verify(*gateway_, label::login_client, challenger_.transcript().encoded(), *given);
    gate.note_gateway_proof(*gateway_, holds);
    if (!holds)
      return std::nullopt;
  }
  const auto proof = packet.props.find_binary(property_id::authentication_data).value_or(bytes_view{});
  attempt_ = std::make_unique<proof_attempt>(
      challenger_.take_answer(proof, packet.props.find_user(invitation_property).value_or("")));
  return attempt_->first_task();
}

} // namespace signet
