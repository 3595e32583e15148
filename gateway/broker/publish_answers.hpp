#pragma once
// The answers to the publishes of one connection, in the order of the publishes.
//
// MQTT 3.1.1 and QoS 0 cannot express a refusal, so it ends the connection. The later publishes that the cluster has
// accepted are answered before that, because the client would otherwise send another copy with each reconnect.

#include "gateway/broker/mqtt_peer.hpp"
#include "messages/errors.hpp"

#include <deque>
#include <set>

namespace signet::gateway {

/// The reason code of MQTT 5 for a refused publish.
mqtt::reason_code reason_code_for(ec code);

class publish_answers {
public:
  explicit publish_answers(mqtt::protocol_version version) : version_{version} {}
  bool can_refuse(mqtt::qos quality) const {
    return version_ == mqtt::protocol_version::v5 && quality != mqtt::qos::at_most_once;
  }

  /// Returns a ticket for the next three.
  std::uint64_t expect(const mqtt::publish& packet);
  void note_submission(std::uint64_t ticket, std::uint64_t submission);
  void decide(std::uint64_t ticket, const status& outcome);
  std::set<std::uint64_t> undecided_submissions(std::uint64_t from_ticket = 0) const;

  std::optional<mqtt::packet> take_next();
  bool is_empty() const { return expected_.empty(); }
  /// No later publish may be sent, and the connection ends once is_empty().
  const std::optional<error>& closing_refusal() const { return closing_refusal_; }

private:
  struct expected_answer {
    mqtt::packet_id id;
    mqtt::qos quality;
    std::uint64_t submission = 0;
    std::optional<status> outcome{};
  };

  const mqtt::protocol_version version_;
  std::deque<expected_answer> expected_;
  std::uint64_t first_ticket_ = 0;
  std::optional<error> closing_refusal_;
};

} // namespace signet::gateway
