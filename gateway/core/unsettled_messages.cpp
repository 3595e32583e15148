#include "gateway/core/unsettled_messages.hpp"

namespace signet::gateway {
namespace {

constexpr std::chrono::days unwanted_age_max{7};
/// A client that has just connected may not have subscribed to everything yet.
constexpr std::chrono::minutes unwanted_wait_min{1};

received without_contents(const received& from) {
  received out{from.id, {}, from.author, from.from, from.expires};
  auto& message = out.message;
  message.position = from.message.position;
  message.author = from.message.author;
  message.time = from.message.time;
  message.type = from.message.type;
  message.reply_to = from.message.reply_to;
  message.thread = from.message.thread;
  message.unreadable = from.message.unreadable;
  return out;
}

} // namespace

template <class Visit>
void unsettled_messages::for_each(Visit visit) {
  for (auto next = by_position_.begin(); next != by_position_.end();)
    visit(next++);
}

std::optional<message_id> unsettled_messages::find(const message_id& id) const {
  const auto found = positions_.lower_bound(id);
  if (found == positions_.end() || (found->first != id && (value(id.second) != 0 || found->first.first != id.first)))
    return std::nullopt;
  return found->first;
}

void unsettled_messages::add(const received& message) {
  const auto position = message.message.position;
  next_position_ = std::max(next_position_, position + 1);
  auto found = by_position_.find(position);
  if (found != by_position_.end() && found->second.header.id != message.id) { // it was deleted meanwhile
    remove(found, true);
    found = by_position_.end();
  }
  if (found == by_position_.end()) {
    if (const auto moved = positions_.find(message.id); moved != positions_.end())
      by_position_.erase(moved->second);
    entry added{without_contents(message),
                {position, topic_of(*context_.config, message), message.may_become_readable()}};
    added.item.is_bot_publish = message.message.type == bot_publish_type;
    added.first_read = context_.now();
    found = by_position_.emplace(position, std::move(added)).first;
    positions_[message.id] = position;
  }
  found->second.order = ++last_order_;
  readers_.is_settled(position) ? remove(found, true) : decide(found);
}

void unsettled_messages::decide(entry_map::iterator which) {
  const auto demand = readers_.find_demand(which->second.item);
  which->second.is_unwanted = demand == inbox_readers::demand::unwanted;
  if (demand == inbox_readers::demand::finished)
    settle(which);
}

void unsettled_messages::settle(entry_map::iterator which) {
  ++context_.shared.counts.messages_acknowledged;
  readers_.note_settled(which->first);
  remove(which, true);
}

void unsettled_messages::remove(entry_map::iterator which, bool is_settled) {
  const auto id = which->second.header.id;
  positions_.erase(id);
  by_position_.erase(which);
  consumers_.forget(id, is_settled);
  on_removed_(id, is_settled);
}

void unsettled_messages::acknowledge(const message_id& id, const std::string& reader) {
  const auto found = positions_.find(id);
  if (found == positions_.end())
    return;
  const auto which = by_position_.find(found->second);
  if (reader == every_reader)
    return settle(which);
  readers_.note_done(reader, which->first);
  consumers_.forget(reader, id);
  decide(which);
}

void unsettled_messages::decline(const message_id& id, const std::string& reader) {
  if (const auto found = positions_.find(id); found != positions_.end()) {
    const auto which = by_position_.find(found->second);
    which->second.item.declined_by.insert(reader);
    decide(which);
  }
}

void unsettled_messages::review() {
  for_each([this](entry_map::iterator each) {
    each->second.item.topic = topic_of(*context_.config, each->second.header);
    decide(each);
  });
}

/// A subscriber would skip these when it next connects. Until then, they would hold the cursor.
void unsettled_messages::settle_expired() {
  for_each([this, now = context_.now()](entry_map::iterator each) {
    const auto& header = each->second.header;
    if (now <= header.expires)
      return;
    ++context_.shared.counts.messages_unreadable;
    log_warning("message_unreadable", context_.subject(),
                " message=" + id_text(header.id) + log_field("reason", "gone"));
    settle(each);
  });
}

void unsettled_messages::discard_unwanted(bool is_urgent) {
  const auto distance_max = context_.shared.unsettled_max / 4;
  const auto oldest_time =
      std::chrono::system_clock::time_point{std::chrono::milliseconds{value(context_.wall())}} - unwanted_age_max;
  for_each([&, now = context_.now()](entry_map::iterator each) {
    auto& [header, item, order, first_read, is_unwanted] = each->second;
    const bool is_old = item.position + distance_max < next_position_ ||
                        (!header.message.author.empty() && header.message.time < oldest_time);
    if (!is_unwanted || !is_old || (!is_urgent && now < first_read + unwanted_wait_min))
      return;
    is_unwanted = readers_.find_demand(item) == inbox_readers::demand::unwanted;
    if (!is_unwanted)
      return;
    ++context_.shared.counts.messages_unwanted;
    const auto* remedy = header.message.type == bot_publish_type
                             ? "let this bot publish with signet gateway set --publisher"
                             : "subscribe to this topic, or discard it at once with signet gateway set --ignore";
    log_warning("unwanted_message_discarded", context_.subject(),
                log_field("topic", item.topic) + log_field("next", remedy));
    readers_.note_settled(item.position);
    remove(each, true);
  });
}

void unsettled_messages::limit_memory() {
  const auto size_max = context_.shared.unsettled_max;
  size_at_last_limit_ = std::min(size_at_last_limit_, size());
  if (size() <= std::max(size_max, size_at_last_limit_ + size_max / 4))
    return;
  if (!consumers_.is_empty())
    discard_unwanted(true);
  std::vector<entry_map::iterator> idle;
  for_each([&](entry_map::iterator each) {
    if (!consumers_.holds(each->second.header.id))
      idle.push_back(each);
  });
  std::ranges::sort(idle, {}, [](entry_map::iterator each) { return each->second.order; });
  for (const auto each : idle)
    if (size() > size_max * 3 / 4) {
      readers_.note_set_aside(each->second.item);
      remove(each, false);
    }
  size_at_last_limit_ = size();
}

void unsettled_messages::raise_floor() {
  readers_.raise_floor(std::min({next_position_, readers_.first_set_aside(every_reader),
                                 by_position_.empty() ? UINT64_MAX : by_position_.begin()->first}));
}

std::pair<std::uint64_t, bool> unsettled_messages::find_needed(const inbox_consumer& consumer,
                                                               const std::deque<received_ptr>& cached) const {
  auto first = readers_.first_set_aside(consumer.reader());
  bool is_cached = first == UINT64_MAX;
  auto in_cache = cached.begin();
  for (const auto& [position, each] : by_position_) {
    if (position >= next_position_) // a rewind is about to bring it
      break;
    if (!consumers_.needs(consumer, each.header))
      continue;
    first = std::min(first, position);
    in_cache = std::find_if(in_cache, cached.end(), [&](const received_ptr& one) { return one->id == each.header.id; });
    if (!is_cached || in_cache == cached.end())
      return {first, false};
  }
  return {first, is_cached};
}

void unsettled_messages::note_rewind(std::uint64_t from) {
  next_position_ = from;
  readers_.note_rewind(from);
}

void unsettled_messages::clear() {
  by_position_.clear();
  positions_.clear();
  note_rewind(0);
}

} // namespace signet::gateway
