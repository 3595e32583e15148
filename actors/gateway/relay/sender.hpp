#pragma once
// Signs and sends the messages of one account, a round at a time. A round makes one batch for each recipient.

#include "actors/gateway/relay/outgoing_lane.hpp"

namespace signet::gateway {

struct send_round {
  std::vector<send_outcome> outcomes;
  std::vector<submission> not_signed; ///< in their order
  std::optional<error> stalled;       ///< why messages still wait; another round must follow
};

/// Its functions block. One thread at a time.
class message_sender {
public:
  /// `unfinished`: the lanes in which an earlier process has left messages.
  message_sender(const node_access& access, store& in, std::vector<waiting_lane> unfinished)
      : access_{access}, store_{in}, unfinished_{std::move(unfinished)} {}

  /// Sends the messages that still wait in the lanes, and then these.
  send_round run(const account_config& account, std::vector<submission> messages);
  void keep_alive();
  /// Frees the connection and the lanes. Nothing may be waiting.
  void close();

private:
  status open(const account_config& account);
  status send_all(const account_config& account, client_core::client& node);
  status prepare(const account_config& account, client_core::client& node);
  status follow_key_changes(client_core::client& node);
  status finish_lanes(const account_config& account, client_core::client& node);
  void abandon(const waiting_lane& lane);
  result<outgoing_lane*> find_lane(const account_config& account, client_core::client& node, const permalink& to);

  const node_access& access_;
  store& store_;
  std::vector<waiting_lane> unfinished_;
  send_round round_;
  std::unique_ptr<account_connection> connection_;
  std::map<permalink, std::unique_ptr<outgoing_lane>> lanes_;
  std::optional<permalink> stalled_at_;
  std::uint64_t prepared_generation_ = 0;
  std::optional<std::uint64_t> keys_known_at_; // log index
  client_core::deadline next_key_check_{}, next_announcement_{};
};

} // namespace signet::gateway
