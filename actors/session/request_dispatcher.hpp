#pragma once
// Passes the requests of one attached session to the handlers in request_topics.hpp. Runs in that session.

#include "actors/session/ports.hpp"
#include "actors/session/request_context.hpp"
#include "actors/session/signal_board.hpp"

namespace signet {

class request_dispatcher {
public:
  request_dispatcher(caf::event_based_actor* session, const session_services& services, const session_key& key);
  ~request_dispatcher();
  request_dispatcher(const request_dispatcher&) = delete;

  /// The session gets one service_reply for it.
  void dispatch(out::service_request what);

private:
  request_context context_;
  const session_key& key_;
  signal_board::subscription signals_;
};

} // namespace signet
