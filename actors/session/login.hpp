#pragma once
// LOGIN: authenticates a CONNECT by token or by challenge. Each call returns the next action; the session handles
// sending, waiting and deadlines.

#include "actors/session/mqtt_rules.hpp"
#include "actors/session/proof.hpp"

namespace signet {

class session_login {
public:
  /// signature_task: to be verified, then take_findings(). auth: to be sent, then take_answer(). The other two are the
  /// end.
  using next = std::variant<signature_task, mqtt::auth, proven, disproved>;

  next take_connect(const mqtt::connect& packet, const connect_facts& facts, const proof_attempt::means& with,
                    random_source& random);
  next take_findings(signature_findings found, const proof_attempt::means& with);
  /// Nothing: this AUTH is no answer to the challenge, or does not prove the key of the gateway that CONNECT has named.
  std::optional<signature_task> take_answer(const mqtt::auth& packet, session_gate& gate);
  /// If the client has asked for vouchers.
  void vouch_for_others(mqtt::connack& in, std::size_t packet_bytes_max, const proof_attempt::means& with);

private:
  std::vector<voucher> vouchers(const proof_attempt::means& with) const;

  std::optional<std::string> known_nodes_;
  std::optional<public_key> gateway_; // authorized, and not proved yet
  login_challenger challenger_;
  std::optional<digest> password_;
  std::unique_ptr<proof_attempt> attempt_; // while a proof is checked
};

} // namespace signet
