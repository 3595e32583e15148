// Deliveries that leave before their messages are applied, and the erasures that race with them.

#include "messages/envelope/delivery.hpp"
#include "storage/retention/erasure.hpp"
#include "tests/simulation/front.hpp"

namespace signet::simulation {

void front::act(connection& c, out::follow& what) {
  c.follows = what.who;
  c.reading = world_.software(node_).readers().subscribe(
      what.who, [this, &c](const early_delivery& messages) { take_early(c, messages); });
}

/// Sometimes the session stalls, and another device erases the messages that wait in its mailbox.
void front::take_early(connection& c, const early_delivery& messages) {
  world_.count(happening::delivered_early);
  if (world_.lets_go() && random_.percent(5)) {
    c.stalled_until = world_.now() + 150 * ms;
    world_.on_node(node_, world_.now() + 50 * ms, [me = weak_from_this(), whose = c.core.key(), last = messages.last] {
      if (const auto self = me.lock())
        self->empty_inbox(whose, last);
    });
  }
  post(c.number, messages);
}

void front::empty_inbox(const session_key& whose, inbox_position last) {
  const auto command = storage::resolve_erasure(
      store_.read(),
      {.what = retention_command::kind::inbox, .who = whose.identity, .device = whose.device, .place = value(last)});
  if (command && *command)
    world_.ask(node_, {retention_entry(**command), true, true}, [](std::size_t, const result<entry_result>&) {});
}

void front::check_not_erased(const connection& c, const mqtt::packet& packet) const {
  const auto* publish = std::get_if<mqtt::publish>(&packet);
  if (publish == nullptr || role_of(publish->topic) != topic_role::inbox || !world_.lets_go())
    return;
  const auto erased = storage::inbox_gone(store_.read(), c.core.key().identity);
  const auto items = open_delivery(publish->payload).value();
  for (const auto& item : items)
    if (const auto* bundle = std::get_if<unverified_bundle>(&item);
        bundle != nullptr && bundle->messages.front().position <= erased)
      throw finding("a delivery has overtaken the erasure of its message");
}

} // namespace signet::simulation
