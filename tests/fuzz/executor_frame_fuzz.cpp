// Frames between the runners of a bot, each behind a byte with its length: what decodes has exactly one encoding, and
// a session that has failed delivers nothing.

#include "actors/bots/hosting/executor_session.hpp"

#include <algorithm>
#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace signet;
  const peer_sender send = [](const std::string&, bytes_view) { return link_sent::queued; };
  executor_session session{send, "a", "shop", 1, false};
  for (bytes_view rest{data, size}; !rest.empty();) {
    const auto raw = rest.subspan(1, std::min<std::size_t>(rest[0], rest.size() - 1));
    rest = rest.subspan(1 + raw.size());
    const auto frame = executor_frame::decode(raw);
    if (!frame)
      continue;
    if (!std::ranges::equal(frame->encode(), raw))
      std::abort();
    const auto message = session.receive(*frame);
    if (message && (!session.failure().empty() || executor_message::decode(message->encode()) != message))
      std::abort();
  }
  return 0;
}
