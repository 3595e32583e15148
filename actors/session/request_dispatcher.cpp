#include "actors/session/request_dispatcher.hpp"

#include "storage/views/level.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>

namespace signet {

request_dispatcher::request_dispatcher(caf::event_based_actor* session, const session_services& services,
                                       const session_key& key)
    : context_{session, services}, key_{key}, signals_{services.signals->subscribe(key.identity, session->address())} {}

request_dispatcher::~request_dispatcher() { context_.services.signals->unsubscribe(signals_); }

void request_dispatcher::dispatch(out::service_request what) {
  client_request request{key_.identity, key_.device, what.answer_bytes_max,
                         [role = what.role, to = context_.session->address()](bytes payload, bytes when_full) {
                           caf::anon_send(caf::actor_cast<caf::actor>(to),
                                          service_reply{role, std::move(payload), true, std::move(when_full)});
                         }};
  request.read(std::move(what.payload));
  const auto& topic = request_topic_of(what.role);
  if (storage::find_level(context_.services.disk->read()) < topic.level)
    return request.answer(ec::wrong_format);
  if (!what.has_credit && topic.flow == flow_control::credit)
    return request.answer(ec::overloaded);
  request.attend([&] { topic.handle(context_, request); });
}

} // namespace signet
