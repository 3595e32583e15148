#pragma once
// Everything that can happen to an account.

#include "gateway/broker/mqtt_peer.hpp"
#include "gateway/core/inbox_feed.hpp"
#include "gateway/core/pending_send.hpp"
#include "gateway/relay/webhook_client.hpp"

namespace signet::gateway {

namespace input {

// From MQTT connections.
struct client_connected {
  peer_ptr peer;
  mqtt::connect hello;
};
struct client_refused {
  std::string reason;
};
struct packets_received {
  peer_ptr peer;
  std::vector<mqtt::packet> packets;
  credit_ptr credit;
};
struct connection_ended {
  peer_ptr peer;
  mqtt::reason_code code; ///< unspecified_error: it was lost
  std::string reason;
};

// From HTTP requests that send.
struct key_queried {
  std::string name;
  handoff_ptr<bool> is_known;
};
struct reply_awaited {
  pending_send_ptr request;
  permalink from;
};
/// It has an outcome only if the key is known.
struct send_repeated {
  pending_send_ptr request;
  deduplication_key key;
};
struct send_submitted {
  pending_send_ptr request;
  submission message;
  std::optional<deduplication_key> key;
  bool awaits_reply = false; ///< as if reply_awaited had come first
};
struct send_withdrawn {
  pending_send_ptr request;
};
struct send_ended {
  pending_send_ptr request;
};
struct reply_delivered {
  message_id id;
};

// From HTTP requests that read.
struct feed_opened {
  feed_ptr feed;
  bool finds_end;
};
struct feed_drained {
  feed_ptr feed;
  std::vector<received_ptr> taken;
};
struct feed_closed {
  feed_ptr feed;
};
struct messages_acknowledged {
  std::vector<message_id> ids;
  handoff_ptr<status> saved;
  bool is_for_all = false; ///< readers, and not only for those that use HTTP
};

// From the rest of the gateway.
struct settings_changed {
  account_config_ptr config;
};
/// It may come again for the same restore.
struct cluster_restored {
  wall_ms time;
};
struct recipient_erased {
  permalink who;
};

// The results of account_outputs, besides send_round, read_result and presence_shown.
struct topics_readable {};
struct inbox_readable {};
struct webhook_answered {
  std::optional<webhook_failure> failure;
};
struct commit_finished {};
struct timer_fired {
  deadline time;
};
/// Sending or reading has thrown, so the account must start again.
struct job_failed {
  std::exception_ptr why;
};

} // namespace input

using account_input =
    std::variant<input::client_connected, input::packets_received, input::connection_ended, input::key_queried,
                 input::reply_awaited, input::send_repeated, input::send_submitted, input::send_withdrawn,
                 input::send_ended, input::reply_delivered, input::feed_opened, input::feed_drained, input::feed_closed,
                 input::messages_acknowledged, input::settings_changed, input::cluster_restored,
                 input::recipient_erased, send_round, read_result, input::inbox_readable, input::webhook_answered,
                 input::commit_finished, input::timer_fired, input::job_failed, input::client_refused,
                 input::topics_readable, presence_shown>;

} // namespace signet::gateway
