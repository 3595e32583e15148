#include "clients/cpp/inbox.hpp"

#include "clients/cpp/encryption_keys.hpp"
#include "messages/util/test_values.hpp"

#include <algorithm>

namespace signet::client_core {
namespace {

inbox_position position_of(const inbox_entry& entry) {
  return std::visit([](const auto& each) { return each.position; }, entry);
}

clients::message to_public(const delivered_reference& from) {
  clients::message out;
  out.position = value(from.position);
  out.link = from.link.hex();
  out.unreadable = from.gone ? "gone" : "too_large";
  return out;
}

clients::message to_public(const delivered_message& from, const opened_message& opened) {
  // The author chooses the time, which must not overflow the clock's type.
  constexpr std::uint64_t time_ms_max =
      std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::duration::max()).count();
  clients::message out;
  out.position = value(from.position);
  out.link = from.link.hex();
  out.author = from.header.author.hex();
  out.time += std::chrono::milliseconds{std::min(value(from.header.time), time_ms_max)};
  out.is_private = opened.is_private;
  out.from_removed_device = opened.from_removed_device;
  out.unreadable = opened.unreadable;
  if (!out.unreadable.empty())
    return out;
  out.type = opened.contents.type;
  out.content_type = opened.contents.content_type;
  out.reply_to = opened.contents.reply_to.is_zero() ? "" : opened.contents.reply_to.hex();
  out.thread = opened.contents.thread.is_zero() ? "" : opened.contents.thread.hex();
  const auto file = opened.attachment();
  out.body = file ? std::string_view{file->text} : as_text(opened.contents.body);
  if (file)
    out.file = {file->name, file->size_bytes, to_json_text(*file)};
  return out;
}

} // namespace

inbox::entry_key inbox::key_of(const inbox_entry& entry) {
  if (const auto* reference = std::get_if<delivered_reference>(&entry))
    return {reference->link, reference->position};
  return {std::get<delivered_message>(entry).link, {}};
}

inbox::entry_key inbox::key_of_returned(const clients::message& message) {
  return {link::parse(message.link).value_or(link{}), inbox_position{message.author.empty() ? message.position : 0}};
}

void inbox::rewind() {
  must_repeat_ = true;
  connection_.close();
}

void inbox::set_aside(const std::set<entry_key>& keys) {
  if (keys.empty())
    return;
  std::erase_if(unacknowledged_, [&](const inbox_entry& entry) {
    if (!keys.contains(key_of(entry)))
      return false;
    first_set_aside_ = std::min(first_set_aside_.value_or(position_of(entry)), position_of(entry));
    unacknowledged_keys_.erase(key_of(entry));
    to_repeat_.erase(key_of(entry));
    return true;
  });
}

status inbox::subscribe(client& node) {
  if (auto prepared = before_subscribing ? before_subscribing(node) : status{}; !prepared)
    return prepared;
  const auto from = choose_start ? choose_start(node) : inbox_position{};
  auto reader = from.and_then([&](inbox_position first) {
    return inbox_reader::subscribe(
        where_, who_, node, {.announces_key = announces_key_, .explicit_acks = true, .from = first, .warn = warn_},
        reader_ ? &*reader_ : nullptr);
  });
  if (!reader)
    return std::unexpected(reader.error());
  reader_.emplace(std::move(*reader));
  subscribed_generation_ = connection_.generation();
  holding_cursor_.clear();
  for (const auto& each : unacknowledged_)
    if (position_of(each) < *from)
      holding_cursor_.emplace_back(position_of(each), key_of(each));
    else if (must_repeat_)
      to_repeat_.insert(key_of(each));
  std::ranges::sort(holding_cursor_);
  if (first_set_aside_ >= *from)
    first_set_aside_.reset();
  delivered_up_to_ = inbox_position{std::max<std::uint64_t>(value(*from), 1) - 1};
  cursor_ = {};
  must_repeat_ = false;
  health_ = {};
  return {};
}

bool inbox::needs_receive() {
  if (!is_subscribed())
    return true;
  auto& node = *connection_.current();
  health_ = health_.and_then([&] { return node.poll(); });
  return !health_ || node.has_queued(inbox_topic) || node.has_queued(session_topic);
}

result<std::vector<clients::message>> inbox::receive(deadline until) {
  static const std::size_t limit = test_value("SIGNET_TEST_UNACKNOWLEDGED_MAX", unacknowledged_max);
  if (!must_repeat_ && unacknowledged_.size() - to_repeat_.size() >= limit)
    return fail(ec::overloaded,
                std::to_string(unacknowledged_.size()) + " messages are not acknowledged; call acknowledge()");
  // Waiting in steps notices a silent node, and gives each failure its own time for a failover.
  constexpr std::chrono::seconds step{2};
  std::vector<clients::message> out;
  do {
    const auto done = connection_.run([&](client& node) { return receive_once(node, std::min(until, in(step)), out); });
    if (!done)
      return std::unexpected(done.error());
    advance_cursor();
  } while (out.empty() && (in({}) < until || (is_subscribed() && needs_receive())));
  return out;
}

status inbox::receive_once(client& node, deadline until, std::vector<clients::message>& out) {
  if (auto subscribed = is_subscribed() ? status{} : subscribe(node); !subscribed)
    return subscribed;
  reader_->maintain_keys(cursor_);
  const auto got = health_.and_then([&] { return node.poll(); }).and_then([&] { return node.next(until); });
  if (!got || !*got)
    return got.transform([](const auto&) {});
  const auto& publish = **got;
  // With explicit acknowledgements, a PUBACK only lets the node send more.
  if (auto acked = node.ack(publish); !acked)
    return acked;
  if (publish.topic == session_topic)
    return check_notice(publish.payload);
  return publish.topic == inbox_topic ? take_delivery(publish.payload, out) : status{};
}

status inbox::take_delivery(bytes_view delivery, std::vector<clients::message>& out) {
  auto entries = reader_->verify(delivery);
  if (!entries)
    return reader_->last_lookup().and_then([&]() -> status { return fail(ec::bad_signature, entries.error()); });
  std::vector<std::optional<clients::message>> contents; // nothing: the application does not get this entry
  for (const auto& entry : *entries) {
    const auto* message = std::get_if<delivered_message>(&entry);
    auto& shown = contents.emplace_back();
    const bool was_returned = unacknowledged_keys_.contains(key_of(entry)) && !to_repeat_.contains(key_of(entry));
    if (was_returned || (message && reader_->history().was_processed(*message)))
      continue;
    if (!message) {
      shown = to_public(std::get<delivered_reference>(entry));
      continue;
    }
    const auto opened = reader_->open(*message);
    if (!opened)
      return std::unexpected(opened.error());
    if (opened->is_note())
      reader_->history().mark_processed(*message);
    else
      shown = to_public(*message, *opened);
  }
  for (std::size_t i = 0; i < entries->size(); ++i) {
    auto& entry = (*entries)[i];
    const auto key = key_of(entry);
    delivered_up_to_ = position_of(entry);
    if (contents[i]) {
      auto* message = std::get_if<delivered_message>(&entry);
      if (message)
        message->body = bytes{};
      out.push_back(std::move(*contents[i]));
      to_repeat_.erase(key);
      if (unacknowledged_keys_.insert_or_assign(key, message ? message->header.expires : wall_ms{}).second)
        unacknowledged_.push_back(std::move(entry));
    }
    if (unacknowledged_keys_.contains(key))
      holding_cursor_.emplace_back(delivered_up_to_, key);
  }
  return {};
}

status inbox::acknowledge(const clients::message& up_to) {
  if (!link::parse(up_to.link))
    return fail(ec::configuration, "acknowledge() takes a message that receive() has returned");
  const auto last = key_of_returned(up_to);
  if (!unacknowledged_keys_.contains(last))
    return {}; // acknowledged before
  std::set<entry_key> keys;
  for (auto each = unacknowledged_.begin(); !keys.contains(last); ++each)
    keys.insert(key_of(*each));
  return acknowledge_only(std::move(keys));
}

status inbox::acknowledge_only(std::set<entry_key> keys) {
  std::erase_if(keys, [&](const entry_key& key) { return !unacknowledged_keys_.contains(key); });
  if (keys.empty())
    return {};
  const auto is_named = [&](const inbox_entry& entry) { return keys.contains(key_of(entry)); };
  auto end = unacknowledged_.begin();
  bool is_in_order = true;
  for (std::size_t found = 0; found < keys.size(); ++end) {
    const auto* message = std::get_if<delivered_message>(&*end);
    if (!is_named(*end)) {
      is_in_order = is_in_order && !(message && message->header.recipient == to_many);
      continue;
    }
    ++found;
    if (message)
      reader_->history().mark_processed(*message, is_in_order);
  }
  if (auto saved = reader_->history().save(); !saved)
    return saved;
  unacknowledged_.erase(std::remove_if(unacknowledged_.begin(), end, is_named), end);
  for (const auto& key : keys) {
    unacknowledged_keys_.erase(key);
    to_repeat_.erase(key);
  }
  advance_cursor();
  return {};
}

void inbox::advance_cursor() {
  if (!is_subscribed())
    return;
  while (!holding_cursor_.empty() && !unacknowledged_keys_.contains(holding_cursor_.front().second))
    holding_cursor_.pop_front();
  if (holding_cursor_.size() > 2 * unacknowledged_.size())
    std::erase_if(holding_cursor_, [&](const auto& each) { return !unacknowledged_keys_.contains(each.second); });
  auto target = holding_cursor_.empty() ? delivered_up_to_ : inbox_position{value(holding_cursor_.front().first) - 1};
  if (first_set_aside_)
    target = std::min(target, inbox_position{value(*first_set_aside_) - 1});
  if (target <= cursor_)
    return;
  // The next receive() handles a failure, so that it can report a takeover.
  health_ = health_.and_then([&] { return reader_->acknowledge_up_to(target); });
  if (!health_)
    return;
  cursor_ = target;
  delete_old_encryption_keys(where_, who_, *connection_.current(), cursor_);
}

} // namespace signet::client_core
