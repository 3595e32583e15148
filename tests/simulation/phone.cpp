#include "tests/simulation/phone.hpp"

#include "messages/envelope/delivery.hpp"
#include "messages/envelope/token.hpp"
#include "tests/simulation/cast.hpp"
#include "tests/simulation/front.hpp"

#include <algorithm>

namespace signet::simulation {

using namespace storage;
using mqtt::property_id;
using mqtt::reason_code;

namespace {
/// How long it waits for anything at all before it tries another node.
constexpr micros patience = 1'200 * ms;
constexpr std::size_t in_flight_max = 3;
} // namespace

void phone::start() { publish_identities(0); }

/// Its own, and of those to whom all write.
void phone::publish_identities(std::size_t from) {
  const std::size_t all[] = {number_, cast::silent, cast::bot};
  while (from < std::size(all) && world_.published[all[from]])
    ++from;
  if (from == std::size(all)) {
    connect();
    return write();
  }
  world_.insist({cast::get().who(all[from]).identity_entry, false, true}, number_,
                [=, this](std::size_t, const entry_result&) {
                  world_.published[all[from]] = true;
                  publish_identities(from + 1);
                });
}

// ---- connections ----------------------------------------------------------------------------------------------------

void phone::connect_after(micros pause) {
  connection_ = 0;
  attached_ = false;
  unanswered_.clear();
  for (auto& each : out_)
    each.id = 0;
  world_.at(world_.now() + pause, [this, tries = ++tries_] {
    if (tries == tries_)
      connect();
  });
}

void phone::connect() {
  node_ = chance_.percent(50) ? number_ % world_.nodes() : chance_.below(world_.nodes());
  auto* there = world_.front_of(node_);
  if (there == nullptr)
    return connect_after(chance_.between(20, 60) * ms);
  const auto& me = cast::get().who(number_);
  const bool old = !world_.quiet() && chance_.percent(15);
  token_claims claims;
  claims.cluster = the_cluster;
  claims.device_key = me.device();
  claims.life_s = old ? 1 : 60;
  claims.issued_at = wall_ms{value(world_.true_time()) - (old ? chance_.between(950, 1'010) : 0)};
  chance{world_.seed(), 62 + number_, ++tokens_}.fill(claims.nonce.raw);
  claims.client_id = "phone";
  mqtt::connect packet;
  packet.version = number_ % 2 == 0 ? mqtt::protocol_version::v5 : mqtt::protocol_version::v311;
  packet.clean_start = chance_.percent(30);
  subscribed_ =
      subscribed_ && std::exchange(answered_, false); // a CONNECT without an answer may have begun a new session
  packet.keep_alive_s = 60;
  packet.client_id = claims.client_id;
  packet.user_name = me.id().hex();
  packet.password = to_bytes(as_bytes(*make_token(me.sign, me.id(), claims)));
  if (packet.version == mqtt::protocol_version::v5) {
    packet.props.add(property_id::session_expiry_interval, std::uint32_t{60});
    packet.props.add(property_id::receive_maximum, std::uint32_t{4});
  }
  connection_ = there->connect(*this);
  heard_ = world_.now();
  say(std::move(packet));
  watch(connection_);
}

/// A node that says nothing for long while something is asked of it is left.
void phone::watch(std::uint64_t connection) {
  world_.at(world_.now() + patience / 2, [=, this] {
    if (connection != connection_)
      return;
    if ((!attached_ || !unanswered_.empty()) && world_.now() - heard_ >= patience)
      return leave(chance_.between(1, 20) * ms);
    watch(connection);
  });
}

void phone::leave(micros pause) {
  if (auto* there = world_.front_of(node_))
    there->hang_up(connection_);
  connect_after(pause);
}

void phone::say(mqtt::packet packet) {
  if (auto* there = world_.front_of(node_))
    there->say(connection_, std::move(packet));
}

void phone::hung_up(std::uint64_t connection) {
  if (connection == connection_)
    connect_after(chance_.between(10, 80) * ms);
}

void phone::hear(std::uint64_t connection, const mqtt::packet& packet) {
  if (connection != connection_)
    return;
  heard_ = world_.now();
  if (world_.traced())
    world_.say("phone " + std::to_string(number_) + " hears packet " + std::to_string(packet.index()) + " from " +
               node_name(node_) + "; has read " + std::to_string(inbox_.size()) + ", waits for " +
               std::to_string(out_.size()));
  std::visit([this](const auto& what) { take(what); }, packet);
}

void phone::take(const mqtt::connack& packet) {
  if (mqtt::is_refusal(packet.code))
    return; // it hangs up, too
  attached_ = answered_ = true;
  subscribed_ = subscribed_ && packet.session_present;
  if (!subscribed_) {
    mqtt::subscribe wanted;
    wanted.id = ++last_id_;
    for (const auto role : {topic_role::inbox, topic_role::receipts, topic_role::session})
      wanted.filters.push_back(
          {std::string{topic_of(role)}, mqtt::qos::at_least_once, false, false, mqtt::retain_handling::always});
    say(std::move(wanted));
  }
  for (auto& each : out_)
    send(each);
}

void phone::take(const mqtt::disconnect& packet) {
  const auto why = packet.props.find_text(property_id::reason_string);
  if (packet.code == reason_code::protocol_error || packet.code == reason_code::malformed_packet)
    throw finding("a client that keeps the rules is told: " + std::string{why.value_or("a protocol error")});
}

// ---- what it writes -------------------------------------------------------------------------------------------------

void phone::write() {
  if (world_.quiet())
    return;
  world_.at(world_.now() + chance_.between(1, 60) * ms, [this] { write(); });
  if (!attached_ || out_.size() >= in_flight_max)
    return;
  const auto to = chance_.below(cast::get().size());
  if (!world_.published[to])
    return;
  const auto& me = cast::get().who(number_);
  const auto& recipient = cast::get().who(to).id();
  auto& what = out_.emplace_back();
  what.lane = {me.device(), recipient};
  what.floor = world_.judge().acknowledged();
  std::vector<built_message> messages;
  for (auto left = chance_.between(1, 2); left > 0; --left) {
    message_draft draft;
    draft.cluster = the_cluster;
    draft.author = me.id();
    draft.recipient = recipient;
    draft.time = world_.true_time();
    draft.body = to_bytes(as_bytes("from a phone"));
    messages.push_back(*make_message(draft, tails_[recipient]));
    what.messages.emplace_back(tails_[recipient].n, messages.back().link);
  }
  what.raw = make_batch(me.sign, messages)->serialised;
  send(what);
}

void phone::send(sent& what) {
  mqtt::publish packet;
  packet.topic = topic_of(topic_role::outbox);
  packet.quality = mqtt::qos::at_least_once;
  packet.id = what.id = ++last_id_;
  packet.payload = what.raw;
  unanswered_.push_back(what.id);
  say(std::move(packet));
}

/// An earlier sending was accepted and has been pruned, so the node cannot tell this one from a fork
/// (docs/protocol.md).
bool phone::is_pruned_since(const sent& what) const {
  if (!world_.up(node_) || world_.software(node_).joining())
    return false;
  const auto stands = find_message(world_.store(node_).read(), what.lane, what.messages.front().first);
  return stands && stands->pruned;
}

void phone::take(const mqtt::puback& packet) {
  if (unanswered_.empty() || unanswered_.front() != packet.id)
    throw finding("a PUBACK comes out of order");
  unanswered_.pop_front();
  const auto found = std::find_if(out_.begin(), out_.end(), [&](const sent& each) { return each.id == packet.id; });
  if (found == out_.end())
    throw finding("a PUBACK of something that was acknowledged before");
  if (packet.code != reason_code::success &&
      !(packet.code == reason_code::implementation_specific_error && is_pruned_since(*found))) {
    // Nothing of it was taken, and so nothing behind it in its lane: all of that goes again, on another connection.
    const auto why = packet.props.find_text(property_id::reason_string).value_or("");
    if (why != "disk_full" && why != "no_quorum")
      throw finding("messages of an author who keeps the rules were refused: " + std::string{why});
    return leave(chance_.between(20, 200) * ms);
  }
  for (const auto& [n, own] : found->messages) {
    accepted_.emplace_back(found->lane, std::pair{n, own});
    if (!world_.up(node_) || world_.software(node_).joining())
      continue; // since it said so
    const auto seen = world_.store(node_).read();
    const auto stands = find_message(seen, found->lane, n);
    world_.judge().acknowledged_message(seen, found->lane, value(n), own, stands ? stands->index : log_index{},
                                        found->floor);
  }
  out_.erase(found);
}

// ---- what it reads --------------------------------------------------------------------------------------------------

void phone::take(const mqtt::publish& packet) {
  if (role_of(packet.topic) == topic_role::inbox)
    read_inbox(packet);
}

void phone::read_inbox(const mqtt::publish& packet) {
  const auto items = open_delivery(packet.payload);
  if (!items)
    throw finding("a delivery cannot be opened: " + render(items.error()));
  for (const auto& item : *items) {
    const auto* reference = std::get_if<delivered_reference>(&item);
    if (reference && !(reference->gone && world_.lets_go()))
      throw finding("a short message is delivered by reference");
    const auto messages =
        reference ? std::vector{delivered_message{reference->position, reference->index, {}, reference->link, {}, {}}}
                  : verify_bundle(std::get<unverified_bundle>(item));
    if (!messages)
      throw finding("a delivery does not verify: " + render(messages.error()));
    for (const auto& each : *messages) {
      const auto place = value(each.position);
      if (place > inbox_.size() + 1)
        throw finding("position " + std::to_string(place) + " is delivered behind " + std::to_string(inbox_.size()));
      if (place == inbox_.size() + 1)
        inbox_.push_back(value(each.index) == 0 ? signet::link{} : each.link);
      else if (value(each.index) != 0 && !inbox_[place - 1].is_zero() && inbox_[place - 1] != each.link)
        throw finding("position " + std::to_string(place) + " holds another message than before");
    }
  }
  mqtt::puback ack;
  ack.id = packet.id;
  const auto after = chance_.percent(70) ? 0 : chance_.below(50 * ms);
  world_.at(world_.now() + after, [this, ack, connection = connection_] {
    if (connection == connection_)
      say(ack);
  });
}

// ---- the end --------------------------------------------------------------------------------------------------------

bool phone::content(const environment& store) const {
  return out_.empty() && inbox_.size() == value(read_inbox_head(store.read(), cast::get().who(number_).id()));
}

void phone::check(const environment& store) const {
  const auto from = store.read();
  for (const auto& [lane, message] : accepted_) {
    const auto stands = find_message(from, lane, message.first);
    if (!stands || (!stands->pruned && stands->own != message.second))
      throw finding("message " + to_string(message.first) + " got its PUBACK and does not stand");
  }
  std::size_t place = 0;
  for (const auto& slice :
       storage::read_inbox(from, cast::get().who(number_).id(), inbox_position{1}, 1U << 20, 1U << 30)) {
    if (slice.is_pruned()) {
      place += slice.leaves.size();
      continue;
    }
    const auto loaded = load_batch(from, slice.index);
    for (const auto leaf : slice.leaves)
      if (place < inbox_.size() && inbox_[place++] != loaded.batch.link(leaf))
        throw finding("position " + std::to_string(place) + " of an inbox was shown with another message");
  }
}

} // namespace signet::simulation
