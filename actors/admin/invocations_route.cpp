#include "actors/admin/invocations_route.hpp"

#include "actors/admin/actor_queries.hpp"
#include "actors/admin/finished_invocations.hpp"
#include "actors/admin/invocation_contents.hpp"
#include "actors/admin/invocation_details.hpp"
#include "actors/admin/invocation_list.hpp"
#include "actors/admin/letter_orders.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/tracing/trace_search.hpp"
#include "actors/tracing/trace_tree.hpp"
#include "messages/admin/dispatcher.hpp"
#include "messages/util/actor_keys.hpp"
#include "storage/views/read.hpp"

namespace signet {
namespace {

result<admin::invocations::page> answer_invocation_list(const storage::read_txn& txn, wall_ms now,
                                                        const admin::invocations::list_request& asked) {
  return (asked.bot.empty() ? permalink{} : find_deployed_bot(txn, asked.bot)).and_then([&](const permalink& bot) {
    const auto ending = parse_ending(asked.state);
    return ending ? list_finished_invocations(txn, bot, *ending, asked, now) : list_invocations(txn, bot, asked, now);
  });
}

result<admin::invocations::details> answer_invocation(const storage::environment& store, const storage::read_txn& txn,
                                                      wall_ms now, const admin::invocations::show_request& asked) {
  const auto bot = find_deployed_bot(txn, asked.bot);
  if (!bot)
    return std::unexpected(bot.error());
  if (!asked.record.empty())
    return find_last_turn(txn, *bot, asked.record).transform([&](const last_turn& last) {
      return admin::invocations::details{value(now), describe_finished_invocation(txn, *bot, last)};
    });
  const auto letter = storage::find_dead_letter(txn, *bot, asked.letter);
  const storage::invocation_key key{*bot, letter ? letter->user : id_of_actor(encoded_key(asked.actor)), asked.letter};
  const auto entry = describe_invocation(txn, key);
  if (!entry)
    return fail(ec::not_found, (asked.letter != 0 ? "there is no dead letter " + std::to_string(asked.letter)
                                                  : asked.actor + " has no invocation in progress, and a dead one is "
                                                                  "shown with --letter, a finished one with --record") +
                                   "; to list invocations and dead letters, run: signet invocation list " + asked.bot);
  admin::invocations::details out{value(now), *entry};
  add_journal_events(txn, key, out);
  if (letter)
    out.choices = find_letter_choices(store, *bot, {asked.letter, *letter});
  else if (const auto current = value(storage::find_bot(txn, *bot).value().release); current != entry->release)
    out.current_release = current;
  return out;
}

result<admin::invocations::actor_page> answer_actor_search(const storage::read_txn& txn,
                                                           const admin::invocations::list_request& asked) {
  return find_deployed_bot(txn, asked.bot).transform([&](const permalink& bot) {
    const auto page = list_actors(txn, bot, asked.kind, permalink::parse(asked.after).value_or(permalink{}));
    admin::invocations::actor_page out{.after = page.after};
    for (const auto& each : page.actors)
      if (auto name = readable_key(each.actor); matches_search(name, asked.search))
        out.actors.push_back({std::move(name), each.state, each.status, each.turn, each.waiting});
    return out;
  });
}

result<admin::invocations::invocation_contents> answer_contents(const storage::read_txn& txn,
                                                                const admin::invocations::show_request& asked) {
  return find_deployed_bot(txn, asked.bot).and_then([&](const permalink& bot) {
    if (asked.letter != 0)
      return read_letter_contents(txn, bot, asked.letter);
    return find_last_turn(txn, bot, asked.record).transform([&](const last_turn& last) {
      return read_invocation_contents(txn, bot, last);
    });
  });
}

result<admin::invocations::actor_state> answer_state(const storage::read_txn& txn,
                                                     const admin::invocations::show_request& asked) {
  return find_deployed_bot(txn, asked.bot).transform([&](const permalink& bot) {
    const auto actor = id_of_actor(encoded_key(asked.actor));
    const auto row = storage::read_conversation(txn, bot, actor);
    admin::invocations::actor_state out{.status = std::string{storage::name(row.status)}, .turn = row.turn};
    if (const auto memory = storage::find_bot_memory(txn, bot, actor))
      out.state = show_state(memory->data, memory->json).text;
    if (row.letter != 0)
      out.letter = row.letter;
    return out;
  });
}

} // namespace

result<std::string> handle_invocations(const running_node& at, const std::string& body) {
  const auto txn = at.store.read();
  return admin::dispatcher{body}
      .on(admin::invocations::list, answer_invocation_list, txn, at.clock.wall())
      .on(admin::invocations::show, answer_invocation, at.store, txn, at.clock.wall())
      .on(admin::invocations::actors, answer_actor_search, txn)
      .on(admin::invocations::contents, answer_contents, txn)
      .on(admin::invocations::state, answer_state, txn)
      .on(admin::invocations::search_trace, search_trace, txn)
      .on(admin::invocations::show_trace, [&](const auto& found) { return build_trace_tree(txn, found); })
      .answer();
}

} // namespace signet
