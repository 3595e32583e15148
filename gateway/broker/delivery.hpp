#pragma once
// A message on its way to one MQTT session. Of a message of the inbox, only the id is stored, and of one
// of the topic_log, only its position.
//
//   deliveries   account ‖ session token u64 → the last packet id u64
//                account ‖ session token u64 ‖ sequence u64 → recipient ‖ packet id u16 ‖ QoS u8 ‖ flags u8 ‖
//                  subscription identifiers u32, sized ‖ inbox id as text, sized ‖ shared filter, sized ‖
//                  [the message, or its position u64]
//                account ‖ session token u64 ‖ sequence u64 ‖ 1 → deliveries of the topic_log from that sequence on, as
//                  in packed_row.hpp; each is as above, without the recipient

#include "gateway/relay/received.hpp"
#include "gateway/topics/topic_exchange.hpp"

namespace signet::gateway {

struct inbox_origin {
  message_id id;
  std::string shared_filter{}; ///< empty unless a shared subscription has chosen this session
  bool is_notice = false;      ///< the client gets no contents, so its answer acknowledges nothing
  auto operator<=>(const inbox_origin&) const = default;
};

struct delivery {
  local_message_ptr message; ///< null once it is released, and for one of the inbox once it is written
  mqtt::qos quality = mqtt::qos::at_most_once;
  bool retain = false;
  std::vector<std::uint32_t> identifiers{};
  std::optional<inbox_origin> from_inbox{};
  permalink recipient{};     ///< of a publish that was also sent to the cluster
  std::string local_share{}; ///< the shared subscription that has chosen this session for a publish

  std::uint64_t sequence = 0;
  std::uint64_t packed_row = 0; ///< the sequence that names it; 0: it has none
  mqtt::packet_id id = 0;
  bool is_released = false; ///< only PUBREL and PUBCOMP remain

  /// Whether a rule that it needs has ended, or the topic_log has kept it for the longest time.
  bool is_withdrawn(const account_config& account, wall_ms now) const;
  /// The packet is marked as a duplicate if the delivery has an id already.
  mqtt::publish to_packet(mqtt::protocol_version version, wall_ms now) const;
};

/// Of a row of `deliveries`.
std::size_t count_deliveries(const storage::row& row);

bytes encode_delivery(const delivery& what);
/// It has no message if the topic_log has lost that.
delivery decode_delivery(std::uint64_t sequence, std::uint64_t packed_row, bytes_view row, topic_exchange& topics);

} // namespace signet::gateway
