// A request that speaks JSON: whatever it holds, it is answered once, and within its limit.
#include "actors/requests/client_request.hpp"

#include <cstdlib>

using namespace signet;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::size_t limit = 128;
  int answers = 0;
  client_request asked{
      {}, {}, limit, [&](const bytes& answer, const bytes&) { answers += answer.size() <= limit ? 1 : 2; }};
  asked.read({data, data + size});
  asked.attend([&] {
    const auto people = asked.people("people").size(), payload = asked.octets("payload", 8).size();
    const auto since = asked.number("since") + (asked.id<permalink>("to").is_zero() ? 1 : 0);
    asked.answer({{"sum", people + payload + since}}, asked.data);
  });
  if (answers != 1)
    std::abort();
  return 0;
}
