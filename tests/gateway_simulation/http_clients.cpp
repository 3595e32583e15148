#include "tests/gateway_simulation/http_clients.hpp"

namespace signet::gateway::simulation {

void post_until_answered(surroundings& world, const account_config_ptr& from, const permalink& to,
                         const std::string& payload) {
  const auto request = std::make_shared<pending_send>();
  if (const auto account = world.find(from->name)) {
    auto& record = world.records.of(payload);
    ++record.attempts;
    world.loop.trace("posting " + name_of(payload));
    account->post(input::send_submitted{
        request, {to, {"reading", {}, payload, {}, record.ttl_s, {}}}, idempotency_key(*from, name_of(payload), {})});
  }
  world.loop.after(world.loop.up_to(3s), [=, &world] {
    const auto outcome = request->outcome.poll();
    if (!outcome || (outcome->refusal && outcome->refusal->code == ec::unknown_outcome))
      return post_until_answered(world, from, to, payload);
    auto& record = world.records.of(payload);
    record.is_answered = true;
    record.is_refused = outcome->refusal.has_value();
    require(record.is_refused || record.was_accepted,
            name_of(payload) + " is answered with 200, and is not in the cluster");
  });
}

void poll_inbox(surroundings& world, const std::string& account) {
  const auto feed = std::make_shared<inbox_feed>(100);
  if (const auto running = world.find(account))
    running->post(input::feed_opened{feed, true});
  world.loop.after(500ms + world.loop.up_to(4s), [=, &world] {
    std::vector<message_id> processed;
    while (const auto list = feed->lists.poll())
      for (const auto& each : list->value_or(std::vector<received_ptr>{})) {
        if (each->message.unreadable.empty())
          world.records.of(each->message.body).is_processed = true;
        if (!each->may_become_readable())
          processed.push_back(each->id);
      }
    if (const auto running = world.find(account)) {
      running->post(input::feed_closed{feed});
      running->post(input::messages_acknowledged{processed, std::make_shared<handoff<status>>()});
    }
    poll_inbox(world, account);
  });
}

} // namespace signet::gateway::simulation
