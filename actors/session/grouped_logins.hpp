#pragma once
// Writes the logins of a gateway's accounts with few log entries. A single login is written at once. When many arrive,
// at most four entries are written in a second.

#include "actors/session/admission.hpp"
#include "actors/session/session.hpp"

#include <caf/event_based_actor.hpp>

#include <deque>

namespace signet {

class grouped_logins {
public:
  /// `self` must call propose_due() when it gets follow_atom.
  grouped_logins(caf::event_based_actor* self, const session_services& services) : self_{self}, services_{services} {}

  /// The result is ok and has the epoch, or else the session must propose the login alone to learn what is wrong.
  caf::result<entry_result> add(session_opening opening);
  void propose_due();

private:
  struct waiting_login {
    session_opening opening;
    caf::typed_response_promise<entry_result> answer;
  };

  void finish(std::vector<waiting_login>& logins, log_index index);

  caf::event_based_actor* const self_;
  const session_services& services_;
  std::deque<waiting_login> waiting_;
  token_bucket entries_{4, 12};
  bool is_busy_ = false; // an entry or a timer is in progress
};

} // namespace signet
