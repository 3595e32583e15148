#pragma once
// The session of an authorized gateway. It carries the connections of the gateway's accounts, each of which logs in and
// has a session of its own, and it answers the requests for the gateway's replicated state.

#include "actors/session/gateway_channel.hpp"
#include "actors/session/gateway_requests.hpp"
#include "actors/session/grouped_logins.hpp"

namespace signet {

class gateway_session {
public:
  /// The link is attached.
  gateway_session(caf::event_based_actor* self, session_services_ptr services, const client_link_ptr& link,
                  const public_key& key);
  ~gateway_session();

  caf::behavior make_behavior();

private:
  struct open_channel {
    std::shared_ptr<gateway_channel> link;
    caf::actor session;
  };
  using channel_map = std::unordered_map<std::uint32_t, open_channel>;

  void receive(const packets_arrived& read);
  bool take(const mqtt::packet& packet);
  bool take(const gateway_frame& frame);
  bool open(std::uint32_t number);
  void end(channel_map::iterator which);
  void check();

  caf::event_based_actor* const self_;
  const session_services_ptr services_;
  const public_key key_;
  const std::shared_ptr<gateway_output> output_;
  gateway_requests requests_;
  grouped_logins logins_;
  channel_map channels_;
  steady_ms last_heard_;
};

} // namespace signet
