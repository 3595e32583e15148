#include "actors/session/request_context.hpp"

#include "actors/supervision/guard.hpp"

#include <caf/event_based_actor.hpp>

namespace signet {

void request_context::propose(bytes entry, const client_request& request) const {
  const std::chrono::milliseconds timeout{services.settings.entry_timeout_ms};
  session->request(services.replica, timeout, propose_entry{share(std::move(entry)), false, true})
      .then([request](const entry_result& applied) { request.answer(applied.code); },
            [request](const caf::error& why) { request.answer(from_caf(why).code); });
}

} // namespace signet
