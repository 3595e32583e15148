#pragma once
// Requests as a node makes them, for tests of the SDK.

#include "signet/turn.hpp"

namespace signet::bots {

inline permalink someone(std::uint8_t who) {
  permalink out;
  out.raw.fill(who);
  return out;
}

inline message_arrived text_message(std::string_view text) {
  message_arrived message;
  message.link.raw.fill(0x11);
  message.thread.raw.fill(0x12);
  message.position = inbox_position{9};
  message.index = log_index{41};
  message.time = wall_ms{1'700'000'000'000};
  message.type = "text";
  message.body = to_bytes(as_bytes(text));
  return message;
}

inline turn_request request_for(turn_cause cause) {
  turn_request request;
  request.id = 7;
  request.bot = someone(0xb0);
  request.user = someone(0xa1);
  request.number = 3;
  request.now = wall_ms{1'700'000'001'000};
  request.seed.fill(0x5e);
  request.contract = contract_of_journals;
  request.begun = true;
  request.cause = std::move(cause);
  return request;
}

} // namespace signet::bots
