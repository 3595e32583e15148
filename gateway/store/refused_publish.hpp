#pragma once
// A refused publish that is kept for the operator, because its client could not be told.
//
//   refused   account ‖ number u64 → recipient ‖ time u64 ‖ client id, sized ‖ reason, sized ‖ the message

#include "gateway/store/local_message.hpp"
#include "gateway/store/store.hpp"

namespace signet::gateway {

struct refused_publish {
  permalink recipient; ///< zero if the topic has none
  wall_ms time{};
  std::string client_id, reason;
  local_message_ptr message;

  /// After 7 days, or with the message.
  wall_ms expires() const;
};
bytes encode_refused(const refused_publish& what);
refused_publish decode_refused(bytes_view row);

} // namespace signet::gateway
