#include "gateway/broker/delivery.hpp"

#include "gateway/accounts/topic_rules.hpp"
#include "gateway/store/packed_row.hpp"

namespace signet::gateway {
namespace {

constexpr std::uint8_t retain_flag = 1, released_flag = 2, notice_flag = 4, topic_log_flag = 8;

} // namespace

bool delivery::is_withdrawn(const account_config& account, wall_ms now) const {
  if (!message || !message->source || message->source->id == account.id)
    return false;
  const auto& topic = message->packet.topic;
  return !may_read_topic(account, topic) || !message->source->shares(topic) ||
         (!retain && message->position != 0 && is_outdated(message->position, now));
}

mqtt::publish delivery::to_packet(mqtt::protocol_version version, wall_ms now) const {
  const auto& original = message->packet;
  mqtt::publish out{id != 0, quality, retain, original.topic, id, {}, original.payload};
  if (version == mqtt::protocol_version::v311)
    return out;
  out.props = original.props;
  out.props.remove(mqtt::property_id::message_expiry_interval);
  if (value(message->expires) != 0) {
    const auto left_s = (value(std::max(message->expires, now)) - value(now) + 999) / 1'000;
    const auto given_s = original.props.find_number(mqtt::property_id::message_expiry_interval).value_or(UINT32_MAX);
    out.props.add(mqtt::property_id::message_expiry_interval,
                  static_cast<std::uint32_t>(std::min<std::uint64_t>(left_s, given_s)));
  }
  for (const auto each : identifiers)
    out.props.add(mqtt::property_id::subscription_identifier, each);
  return out;
}

std::size_t count_deliveries(const storage::row& row) {
  constexpr std::size_t single_key_bytes = account_id::size + 2 * sizeof(std::uint64_t);
  std::size_t count = row.key.size() == single_key_bytes ? 1 : 0;
  if (row.key.size() > single_key_bytes)
    for_each_packed(row.value, [&](std::uint64_t, bytes_view) { ++count; });
  return count;
}

bytes encode_delivery(const delivery& what) {
  const auto origin = what.from_inbox.value_or(inbox_origin{});
  const bool is_in_topic_log = what.message && what.message->source;
  auto out = what.packed_row == 0 ? to_bytes(what.recipient.view()) : bytes{};
  append_u16(out, what.id);
  out.push_back(static_cast<std::uint8_t>(what.quality));
  out.push_back(static_cast<std::uint8_t>((what.retain ? retain_flag : 0) | (what.is_released ? released_flag : 0) |
                                          (origin.is_notice ? notice_flag : 0) |
                                          (is_in_topic_log ? topic_log_flag : 0)));
  bytes identifiers;
  for (const auto each : what.identifiers)
    append_u32(identifiers, each);
  append_sized(out, identifiers);
  append_sized(out, as_bytes(what.from_inbox ? id_text(origin.id) : std::string{}));
  append_sized(out, as_bytes(what.from_inbox ? origin.shared_filter : what.local_share));
  if (is_in_topic_log)
    append_u64(out, what.message->position);
  else if (what.message && !what.from_inbox)
    append(out, encode_local_message(*what.message));
  return out;
}

delivery decode_delivery(std::uint64_t sequence, std::uint64_t packed_row, bytes_view row, topic_exchange& topics) {
  row_reader fields{row};
  delivery out;
  out.sequence = sequence;
  out.packed_row = packed_row;
  out.recipient = packed_row == 0 ? fields.fixed<permalink>() : permalink{};
  out.id = read_u16(fields.take(2).data());
  out.quality = mqtt::qos{fields.take(1)[0]};
  const auto flags = fields.take(1)[0];
  out.retain = (flags & retain_flag) != 0;
  out.is_released = (flags & released_flag) != 0;
  for (row_reader identifiers{fields.sized()}; !identifiers.rest().empty();)
    out.identifiers.push_back(read_u32(identifiers.take(4).data()));
  const auto id = parse_message_id(as_text(fields.sized()));
  const std::string shared_filter{as_text(fields.sized())};
  if (id)
    out.from_inbox = {*id, shared_filter, (flags & notice_flag) != 0};
  else
    out.local_share = shared_filter;
  if ((flags & topic_log_flag) != 0)
    out.message = topics.find(fields.number());
  else if (!fields.rest().empty())
    out.message = decode_local_message(fields.rest());
  return out;
}

} // namespace signet::gateway
