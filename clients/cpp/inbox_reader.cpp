#include "clients/cpp/inbox_reader.hpp"

#include "clients/cpp/encryption_keys.hpp"
#include "messages/envelope/canonical.hpp"
#include "messages/schema/message.capnp.h"
#include "messages/schema/session.capnp.h"

namespace signet::client_core {

status check_notice(bytes_view notice) {
  return read_outer<schema::SessionNotice>(notice, delivery_bytes_max, [](schema::SessionNotice::Reader said) {
    return said.isStale() && said.getStale() ? fail(ec::not_leader, "the node has no majority") : status{};
  });
}

inbox_reader::inbox_reader(const home& where, const own_identity& who, client& node, settings how, read_history history)
    : where_{where}, who_{who}, node_{node}, how_{std::move(how)}, history_{std::move(history)}, authors_{where, &node},
      opener_{where} {}

result<inbox_reader> inbox_reader::subscribe(const home& where, const own_identity& who, client& node, settings how,
                                             const inbox_reader* earlier) {
  auto history = read_history::begin(who.who(), who.directory, node.device(), node.node().cluster,
                                     earlier ? &earlier->history_ : nullptr);
  if (!history)
    return std::unexpected(history.error());
  inbox_reader out{where, who, node, std::move(how), std::move(*history)};
  out.announce_key();
  return out.start_delivery().transform([&] { return std::move(out); });
}

status inbox_reader::start_delivery() {
  if (auto subscribed = node_.subscribe({"signet/v1/identity", session_topic}); !subscribed)
    return subscribed;
  if (value(how_.from) > 0) {
    outer_builder<schema::SessionRequest> request;
    request.root().setDeliverFrom(value(how_.from));
    if (const auto asked = node_.publish(session_topic, request.finish()); !asked)
      return std::unexpected(asked.error());
  }
  if (how_.explicit_acks) {
    outer_builder<schema::SessionRequest> request;
    request.root().setExplicitAcks(true);
    const auto asked = node_.publish(session_topic, request.finish());
    if (!asked)
      return std::unexpected(asked.error());
    if (asked->code != mqtt::reason_code::success)
      return fail(ec::overloaded,
                  "the node refuses explicit acknowledgements: " + std::string{mqtt::name(asked->code)});
  }
  return node_.subscribe({inbox_topic});
}

std::expected<std::vector<inbox_entry>, std::string> inbox_reader::verify(bytes_view delivery) {
  auto entries = open_entries(delivery);
  if (!entries)
    return std::unexpected(render(entries.error()));
  authors_.begin_delivery();
  for (const auto& entry : *entries) {
    if (auto violation = history_.follow(entry))
      return std::unexpected(std::move(*violation));
    const auto* message = std::get_if<delivered_message>(&entry);
    const auto verdict = message ? authors_.verify(*message) : authorship::verified;
    if (verdict == authorship::verified)
      continue;
    // Every author of a message in this cluster is published in it, so an unknown author is a violation too.
    const auto author = message->header.author.hex();
    return std::unexpected("position " + to_string(message->position) + " holds a message " +
                           (verdict == authorship::unknown_author
                                ? "by " + author + ", and the node does not prove who that is"
                                : "that its author, " + author + ", has not signed"));
  }
  return std::move(*entries);
}

status inbox_reader::acknowledge_up_to(inbox_position position) {
  outer_builder<schema::Position> request;
  request.root().setPosition(value(position));
  return node_.publish("signet/v1/ack", request.finish()).transform([](const client::acknowledged&) {});
}

void inbox_reader::announce_key() {
  if (how_.announces_key)
    try_announce_encryption_key(where_, who_, node_, how_.warn);
  next_maintenance_ = in(std::chrono::hours(1));
}

void inbox_reader::maintain_keys(inbox_position read_up_to) {
  if (in({}) <= next_maintenance_)
    return;
  announce_key();
  if (value(how_.from) == 0)
    delete_old_encryption_keys(where_, who_, node_, read_up_to);
}

} // namespace signet::client_core
