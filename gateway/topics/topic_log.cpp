#include "gateway/topics/topic_log.hpp"

#include "gateway/accounts/topic_rules.hpp"
#include "gateway/store/packed_row.hpp"

namespace signet::gateway {
namespace {

constexpr unsigned position_time_shift = 20;

bytes key_of_message(const local_message& message) { return row_key(message.source->id, big_endian(message.row)); }

/// A retained message outlives its neighbours, and a backup takes it without them.
bool fits_row_of(const local_message& earlier, const local_message& message, const row_change& row) {
  constexpr std::size_t row_bytes_max = 16 << 10;
  return !earlier.packet.retain && !message.packet.retain && row.key == key_of_message(earlier) &&
         row.value.size() + message.size_bytes() <= row_bytes_max;
}

bytes key_of_mark(bytes message_key) {
  message_key.push_back(1);
  return message_key;
}

void note_not_retained(const local_message& message, std::vector<row_change>& rows) {
  message.source->retained_bytes -= message.size_bytes();
  rows.push_back({row_change::kind::erase, table::topics, key_of_mark(key_of_message(message))});
}

} // namespace

bool topic_source::shares(std::string_view topic) const {
  const auto known = config.load();
  return !known || shares_topic(*known, topic);
}

bool is_outdated(std::uint64_t position, wall_ms now) {
  constexpr std::chrono::milliseconds age_max = std::chrono::days{30};
  return (position >> position_time_shift) + age_max.count() < value(now);
}

std::vector<account_id> topic_log::load(const storage::read_txn& txn,
                                        const std::function<topic_source_ptr(const account_id&)>& find_source,
                                        std::vector<row_change>& rows) {
  std::vector<account_id> subscribers;
  std::set<std::uint64_t> marked;
  scan_prefix(txn, table::topics, {}, [&](const storage::row& each) {
    row_reader key{each.key};
    const auto account = key.fixed<account_id>();
    const bool is_subscriber = key.rest().empty();
    const auto position = is_subscriber ? row_reader{each.value}.number() : key.number();
    last_position_ = std::max(last_position_, position);
    if (is_subscriber)
      return subscribers.push_back(account);
    if (!key.rest().empty())
      return void(marked.insert(position));
    for_each_packed(each.value, [&](std::uint64_t number, bytes_view value) {
      auto message = *decode_local_message(value);
      message.source = find_source(account);
      message.position = number;
      message.row = position;
      add(std::move(message));
    });
  });
  // After accounts were restored or moved here, two of them can have a retained message for one topic.
  for (const auto position : marked)
    if (const auto message = find(position))
      retain(message, rows);
  std::erase_if(rows, [](const row_change& each) { return each.what == row_change::kind::put; });
  return subscribers;
}

const local_message_ptr& topic_log::add(local_message message) {
  const auto position = message.position;
  last_position_ = std::max(last_position_, position);
  stored_bytes_.set(stored_bytes_.get() + message.size_bytes());
  return by_position_[position] = std::make_shared<const local_message>(std::move(message));
}

local_message_ptr topic_log::append(local_message message, wall_ms now, std::vector<row_change>& rows) {
  message.position = std::max(last_position_ + 1, value(now) << position_time_shift);
  const auto earlier = rows.empty() ? nullptr : find(last_position_);
  const bool shares_row = earlier && earlier->source == message.source && fits_row_of(*earlier, message, rows.back());
  message.row = shares_row ? earlier->row : message.position;
  change_packed(rows, table::topics, key_of_message(message), message.position, encode_local_message(message));
  const auto& added = add(std::move(message));
  if (added->packet.retain)
    retain(added, rows);
  return added;
}

void topic_log::retain(const local_message_ptr& message, std::vector<row_change>& rows) {
  if (const auto earlier = retained_.put(message))
    note_not_retained(*earlier, rows);
  if (message->packet.payload.empty())
    return;
  message->source->retained_bytes += message->size_bytes();
  rows.push_back({row_change::kind::put, table::topics, key_of_mark(key_of_message(*message))});
}

local_message_ptr topic_log::find(std::uint64_t position) const {
  const auto found = by_position_.find(position);
  return found == by_position_.end() ? nullptr : found->second;
}

void topic_log::end_retained(const std::function<bool(const local_message&)>& selects, std::vector<row_change>& rows) {
  for (const auto& each : retained_.list())
    if (selects(*each)) {
      retained_.erase(each->packet.topic);
      note_not_retained(*each, rows);
    }
}

void topic_log::erase_where(const std::function<bool(const local_message_ptr&)>& selects,
                            std::vector<row_change>& rows) {
  std::erase_if(by_position_, [&](const auto& each) {
    if (!selects(each.second))
      return false;
    stored_bytes_.set(stored_bytes_.get() - each.second->size_bytes());
    change_packed(rows, table::topics, key_of_message(*each.second), each.first, {});
    return true;
  });
}

void topic_log::erase_unused(std::uint64_t pinned, wall_ms now, std::vector<row_change>& rows) {
  erase_where(
      [&](const local_message_ptr& each) {
        return each.use_count() == 1 && (each->position > pinned || is_outdated(each->position, now));
      },
      rows);
}

void topic_log::erase_source(const topic_source& which, std::vector<row_change>& rows) {
  end_retained([&](const local_message& each) { return each.source.get() == &which; }, rows);
  erase_where([&](const local_message_ptr& each) { return each->source.get() == &which; }, rows);
}

} // namespace signet::gateway
