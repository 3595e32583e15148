#pragma once
// DESKS: where the requests of one attached session go that speak JSON. Runs in that session.

#include "actors/session/admission.hpp"
#include "actors/session/ports.hpp"
#include "actors/session/session.hpp"
#include "actors/session/signal_board.hpp"

namespace signet {

struct question;

class session_desks {
public:
  session_desks(caf::event_based_actor* session, const session_services& services, const session_key& key);
  ~session_desks();
  session_desks(const session_desks&) = delete;

  /// The session gets one desk_said for it.
  void ask(out::ask_desk what);

private:
  void ask_files(question asked);
  void ask_readers(const question& asked);
  void ask_object(const question& asked);
  void name_reader(const question& asked);
  void send_signal(const question& asked);
  bool may(token_bucket& rate, const question& asked, std::size_t count = 1);

  caf::event_based_actor* session_;
  const session_services& services_;
  const session_key& key_;
  signal_board::seat seat_;
  token_bucket lookups_, records_{1, 10}, signals_{100, 1'000};
};

} // namespace signet
