// What a client can send to reach an actor: a request, a callback token and a traceparent header.
#include "messages/entries/actor_request.hpp"
#include "messages/entries/turn_span.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace signet;
  const bytes_view input{data, size};
  if (const auto request = parse_actor_request(input)) {
    const auto again = parse_actor_request(as_bytes(encode(*request)));
    must(again && encode(*again) == encode(*request), "a request survives encoding");
  }
  if (const auto callback = parse_callback_token(as_text(input)))
    must(callback->timer.is<timers::callback_expiry>(), "a token names the timer of a callback");
  if (const auto trace = parse_traceparent(as_text(input)))
    must(parse_traceparent(to_traceparent(*trace)) == trace, "a traceparent survives encoding");
  return 0;
}
