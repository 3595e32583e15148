#include "gateway/broker/session_queue.hpp"

#include "messages/util/hooks.hpp"

#include <cassert>

namespace signet::gateway {
namespace {

bool is_own_inbox_message(const delivery& what) { return what.from_inbox && what.from_inbox->shared_filter.empty(); }

} // namespace

bytes session_queue::key_of(const delivery& what) const {
  auto out = context_.key(big_endian(token_));
  append_u64(out, what.packed_row == 0 ? what.sequence : what.packed_row);
  if (what.packed_row != 0)
    out.push_back(1);
  return out;
}

bool session_queue::needs_row(const delivery& what) const {
  return is_stored_ && what.quality != mqtt::qos::at_most_once && (what.id != 0 || !what.from_inbox);
}

void session_queue::write_row(delivery& what) {
  constexpr std::uint64_t packed_max = 128;
  if (!needs_row(what))
    return;
  if (what.packed_row == 0 && what.message && what.message->source) {
    if (open_row_ == 0 || what.sequence - open_row_ >= packed_max)
      open_row_ = what.sequence;
    assert(what.recipient.is_zero());
    what.packed_row = open_row_;
  }
  if (what.packed_row == 0)
    context_.put(table::deliveries, key_of(what), encode_delivery(what));
  else
    context_.put_packed(table::deliveries, key_of(what), what.sequence, encode_delivery(what));
}

void session_queue::erase_row(const delivery& what) {
  if (what.packed_row == 0)
    context_.erase(table::deliveries, key_of(what));
  else
    context_.put_packed(table::deliveries, key_of(what), what.sequence, {});
}

void session_queue::load(bytes_view suffix, bytes_view row) {
  if (suffix.empty()) {
    last_id_ = saved_id_ = static_cast<mqtt::packet_id>(row_reader{row}.number());
    return;
  }
  row_reader key{suffix};
  const auto first = key.number();
  if (key.rest().empty())
    return load(decode_delivery(first, 0, row, context_.shared.topics));
  for_each_packed(row, [&](std::uint64_t sequence, bytes_view value) {
    load(decode_delivery(sequence, first, value, context_.shared.topics));
  });
}

/// The sequence of a delivery with a row of its own can lie within those of an earlier, packed row.
void session_queue::load(delivery loaded) {
  last_sequence_ = saved_sequence_ = std::max(last_sequence_, loaded.sequence);
  const auto id = loaded.id;
  const bool is_lost = !loaded.message && !loaded.from_inbox && !loaded.is_released;
  if (is_lost && id == 0)
    return erase_row(loaded);
  set_contents(loaded, std::exchange(loaded.message, nullptr));
  const auto place = first_waiting_after(loaded.sequence);
  id == 0 ? void(waiting_.insert(place, std::move(loaded))) : mark_unwritten(add_in_flight(std::move(loaded)));
  if (is_lost)
    abandon(id);
}

std::list<delivery>::iterator session_queue::first_waiting_after(std::uint64_t sequence) {
  const auto is_earlier = [&](const delivery& each) { return each.sequence <= sequence; };
  return std::find_if(waiting_.rbegin(), waiting_.rend(), is_earlier).base();
}

void session_queue::save() {
  assert(in_flight_.size() == written_.size() + without_contents_.size() + to_resend_.size() + to_release_.size());
  for (auto each = first_waiting_after(saved_sequence_); each != waiting_.end(); ++each)
    write_row(*each);
  if (written_.empty()) // otherwise the client is reading, and the row is about to be rewritten anyway
    open_row_ = 0;
  saved_sequence_ = last_sequence_;
  if (is_stored_ && std::exchange(saved_id_, last_id_) != last_id_)
    context_.put(table::deliveries, context_.key(big_endian(token_)), to_bytes(big_endian(std::uint64_t{last_id_})));
}

void session_queue::erase_rows() {
  if (!std::exchange(is_stored_, false))
    return;
  account_bytes_.set(account_bytes_.get() - size_bytes_);
  context_.erase_prefix(table::deliveries, context_.key(big_endian(token_)));
}

void session_queue::set_contents(delivery& of, local_message_ptr to) {
  const auto removed = of.message ? of.message->size_bytes() : 0, added = to ? to->size_bytes() : 0;
  of.message = std::move(to);
  size_bytes_ = size_bytes_ + added - removed;
  if (is_stored_)
    account_bytes_.set(account_bytes_.get() + added - removed);
}

void session_queue::push(delivery what) {
  auto contents = std::exchange(what.message, nullptr);
  const auto* const earlier = what.from_inbox ? find(*what.from_inbox) : nullptr;
  if (earlier == nullptr) {
    assert(what.packed_row == 0);
    what.sequence = ++last_sequence_;
    set_contents(waiting_.emplace_back(std::move(what)), std::move(contents));
  } else if (without_contents_.erase(earlier->id) > 0) {
    set_contents(in_flight_.at(earlier->id), std::move(contents));
    to_resend_[earlier->sequence] = earlier->id;
  }
}

const delivery* session_queue::next() const {
  if (!to_resend_.empty())
    return find(to_resend_.begin()->second);
  return waiting_.empty() ? nullptr : &waiting_.front();
}

bool session_queue::has_quota(std::size_t written_max) const {
  return written_.size() < written_max && (in_flight_.size() < UINT16_MAX / 2 || !to_resend_.empty());
}

delivery& session_queue::add_in_flight(delivery what) {
  if (what.from_inbox)
    by_origin_[*what.from_inbox] = what.id;
  const auto id = what.id;
  return in_flight_[id] = std::move(what);
}

mqtt::packet_id session_queue::take_next() {
  auto id = next()->id;
  if (next()->quality == mqtt::qos::at_most_once) {
    skip_next();
    return 0;
  }
  if (id == 0) {
    // Ids are used in turn, so that a repeated answer finds no other delivery under its id.
    while (id == 0 || in_flight_.contains(id))
      id = ++last_id_;
    waiting_.front().id = id;
    write_row(add_in_flight(std::move(waiting_.front())));
    waiting_.pop_front();
  }
  auto& taken = in_flight_.at(id);
  to_resend_.erase(taken.sequence);
  written_.insert(id);
  if (taken.from_inbox || (!is_stored_ && taken.local_share.empty()))
    set_contents(taken, nullptr);
  return id;
}

void session_queue::forget_waiting(delivery& what) {
  if (needs_row(what) && what.sequence <= saved_sequence_)
    erase_row(what);
  set_contents(what, nullptr);
}

void session_queue::skip_next() {
  if (next()->id != 0)
    return abandon(next()->id);
  forget_waiting(waiting_.front());
  waiting_.pop_front();
}

std::vector<mqtt::packet_id> session_queue::take_releases() {
  std::vector<mqtt::packet_id> out;
  for (const auto& [sequence, id] : std::exchange(to_release_, {}))
    written_.insert(out.emplace_back(id));
  return out;
}

const delivery* session_queue::find(mqtt::packet_id id) const {
  const auto found = in_flight_.find(id);
  return found == in_flight_.end() ? nullptr : &found->second;
}

const delivery* session_queue::find(const inbox_origin& origin) const {
  const auto found = by_origin_.find(origin);
  return found == by_origin_.end() ? nullptr : find(found->second);
}

void session_queue::clear_state(const delivery& of) {
  written_.erase(of.id);
  without_contents_.erase(of.id);
  to_resend_.erase(of.sequence);
  to_release_.erase(of.sequence);
}

void session_queue::mark_unwritten(delivery& what) {
  clear_state(what);
  if (what.from_inbox)
    set_contents(what, nullptr);
  if (what.is_released)
    to_release_[what.sequence] = what.id;
  else if (what.message)
    to_resend_[what.sequence] = what.id;
  else
    without_contents_.insert(what.id);
}

void session_queue::release(mqtt::packet_id id) {
  auto& released = in_flight_.at(id);
  set_contents(released, nullptr);
  if (const auto origin = std::exchange(released.from_inbox, std::nullopt))
    by_origin_.erase(*origin);
  released.recipient = {};
  if (!std::exchange(released.is_released, true))
    write_row(released);
  mark_unwritten(released);
}

void session_queue::complete(mqtt::packet_id id) {
  auto completed = std::move(in_flight_.extract(id).mapped());
  clear_state(completed);
  set_contents(completed, nullptr);
  if (completed.from_inbox)
    by_origin_.erase(*completed.from_inbox);
  if (is_stored_)
    erase_row(completed);
}

/// A client that has received a QoS 2 message holds its id until it gets PUBREL.
void session_queue::abandon(mqtt::packet_id id) {
  find(id)->quality == mqtt::qos::exactly_once ? release(id) : complete(id);
}

void session_queue::abandon_awaited() {
  while (!without_contents_.empty())
    abandon(*without_contents_.begin());
}

void session_queue::erase_waiting(const std::function<bool(const delivery&)>& selects) {
  for (auto each = waiting_.begin(); each != waiting_.end();) {
    const bool is_selected = selects(*each);
    if (is_selected)
      forget_waiting(*each);
    each = is_selected ? waiting_.erase(each) : std::next(each);
  }
}

std::vector<delivery> session_queue::take_local_shares() {
  std::vector<delivery> out;
  const auto take = [&](delivery& each) {
    if (each.message && !each.local_share.empty())
      out.push_back(each);
    each.local_share.clear();
  };
  for (auto& [id, each] : in_flight_)
    take(each);
  std::ranges::for_each(waiting_, take);
  std::ranges::sort(out, {}, &delivery::sequence);
  return out;
}

std::vector<inbox_origin> session_queue::detach() {
  std::vector<inbox_origin> shared;
  const auto note_shared = [&](const delivery& each) {
    if (each.from_inbox && !is_own_inbox_message(each) && !without_contents_.contains(each.id))
      shared.push_back(*each.from_inbox);
  };
  std::ranges::for_each(waiting_, note_shared);
  erase_waiting([](const delivery& each) { return each.from_inbox || each.quality == mqtt::qos::at_most_once; });
  for (auto& [id, each] : in_flight_) {
    note_shared(each);
    mark_unwritten(each);
  }
  if (SIGNET_BUG("SESSION_RENUMBERS_PACKETS")) {
    abandon_awaited();
    last_id_ = 0;
  }
  return shared;
}

bool session_queue::has_inbox_messages() const {
  return std::ranges::any_of(waiting_, is_own_inbox_message) ||
         std::ranges::any_of(to_resend_, [&](const auto& each) { return is_own_inbox_message(*find(each.second)); });
}

std::vector<message_id> session_queue::unexpired_inbox_ids() const {
  std::vector<message_id> out;
  for (const auto& each : waiting_)
    if (is_own_inbox_message(each) && !each.message->has_expired(context_.wall()))
      out.push_back(each.from_inbox->id);
  return out;
}

std::vector<message_id> session_queue::discard_inbox_messages() {
  std::vector<message_id> out;
  for (const auto& each : waiting_)
    if (is_own_inbox_message(each))
      out.push_back(each.from_inbox->id);
  erase_waiting(is_own_inbox_message);
  for (auto& [id, each] : in_flight_)
    if (each.message && is_own_inbox_message(each)) {
      out.push_back(each.from_inbox->id);
      mark_unwritten(each);
    }
  return out;
}

void session_queue::erase_expired() {
  const auto now = context_.wall();
  erase_waiting([&](const delivery& each) { return each.message->has_expired(now); });
  erase_incomplete([&](const delivery& each) { return each.is_withdrawn(*context_.config, now); });
}

std::vector<delivery> session_queue::take_share(const std::string& filter, std::size_t bytes_max) {
  std::vector<delivery> out;
  std::size_t taken_bytes = 0;
  erase_incomplete([&](const delivery& each) {
    if (!each.message || each.local_share != filter || taken_bytes >= bytes_max)
      return false;
    taken_bytes += out.emplace_back(each).message->size_bytes();
    return true;
  });
  std::ranges::sort(out, {}, &delivery::sequence);
  return out;
}

void session_queue::erase_recipient(const permalink& who) {
  erase_incomplete([&](const delivery& each) { return each.recipient == who; });
}

void session_queue::erase_incomplete(const std::function<bool(const delivery&)>& selects) {
  std::vector<mqtt::packet_id> erased;
  for (const auto& [id, each] : in_flight_)
    if (selects(each))
      erased.push_back(id);
  for (const auto each : erased)
    abandon(each);
  erase_waiting(selects);
}

} // namespace signet::gateway
