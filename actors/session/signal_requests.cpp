// Handles the topic `signal`: short payloads that are passed on and never stored (docs/protocol.md, 17.2).

#include "actors/session/request_context.hpp"

namespace signet {

void handle_signal_request(request_context& context, const client_request& request) {
  constexpr std::size_t payload_bytes_max = 4'096;
  const auto to = request.id<permalink>("to");
  const client_request::json signal{{"from", request.who.hex()},
                                    {"device", request.device.hex()},
                                    {"payload", to_base64url(request.octets("payload", payload_bytes_max))}};
  if (!context.admit(context.signals, request))
    return;
  context.services.signals->send(to, as_bytes(signal.dump() + "\n"));
  request.answer();
}

} // namespace signet
