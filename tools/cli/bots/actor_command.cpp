// signet actor: inspects, stops and resumes the keyed actors of a bot.
#include "actors/admin/actor_queries.hpp"
#include "messages/entries/actor_parts.hpp"
#include "tools/cli/bots/bot_asking.hpp"
#include "tools/cli/bots/bot_commands.hpp"

#include <iostream>
#include <map>
#include <thread>

namespace signet::cli {
namespace {

using of_bots::bot_flags;

/// The node returns actors in the order of their hashes, so all pages are read before they are sorted by kind and key.
int list_actors(const bot_flags& flags, const common_flags& common) {
  std::map<std::string, nlohmann::json> by_key;
  for (std::optional<std::string> after = ""; after;) {
    auto page = of_bots::ask(flags, admin::bots::actors, {.kind = flags.user, .after = *after});
    if (!page)
      return report(page.error(), common);
    for (const auto& raw : page->raw["actors"])
      by_key.emplace(read_json<admin::bots::actor_entry>(raw).actor, raw);
    after = page->after;
  }
  for (auto& [key, raw] : by_key) {
    raw["actor"] = readable_key(key);
    const auto each = read_json<admin::bots::actor_entry>(raw);
    if (common.json)
      print(raw);
    else
      std::cout << harmless(each.actor) << "  turn " << each.turn << "  " << harmless(each.status) << "  waiting "
                << each.waiting << (each.waiting >= mail_counted_max ? " or more" : "")
                << (each.node ? "  node " + harmless(*each.node) : "") << "  state " << harmless(each.state) << "\n";
  }
  return exit_good;
}

/// Prints its failures as they happen, and its state after each change.
int tail_actor(const bot_flags& flags, const permalink& who, const common_flags& common) {
  nlohmann::json previous;
  for (std::uint64_t seen = 0;; std::this_thread::sleep_for(std::chrono::milliseconds{300})) {
    const auto current = of_bots::ask(flags, admin::bots::conversation, {.user = who.hex()});
    if (!current)
      return report(current.error(), common);
    if (std::exchange(previous, current->raw) == current->raw)
      continue;
    (void)of_bots::print_bot_log(flags, seen, common, encoded_key(flags.user) + ": ");
    if (const auto code = of_bots::show_one(flags, who, common); code != exit_good || !flags.follow)
      return code;
    std::cout.flush();
  }
}

auto control_actor(const admin::bots::control_endpoint& to, const char* done) {
  return [=](const bot_flags& flags, const permalink& who, const common_flags& common) {
    return of_bots::control(flags, common, to, {.user = who.hex()}, done);
  };
}

result<permalink> find_actor(const bot_flags& flags) {
  const auto who = id_of_actor(encoded_key(flags.user));
  return of_bots::ask(flags, admin::bots::conversation, {.user = who.hex()})
      .and_then([&](const admin::bots::conversation_state& current) -> result<permalink> {
        if (!current.actor && current.turn == 0 && flags.user.find('/') == std::string::npos)
          return fail_explained(ec::not_found, "cannot find actor " + flags.user +
                                                   ": name it as KIND/KEY, as printed by: " + "signet actor list " +
                                                   flags.bot);
        if (const std::string prefix = "user/"; !current.actor && current.turn == 0 && flags.user.starts_with(prefix))
          return fail_explained(ec::not_found, "cannot find actor " + flags.user +
                                                   "; for a person's conversation, run: " + "signet bot state " +
                                                   flags.bot + " --user " + flags.user.substr(prefix.size()));
        if (!current.actor && current.turn == 0)
          return fail(ec::not_found, "no message has been sent to actor " + flags.user +
                                         "; to list the actors, run: signet actor list " + flags.bot);
        return who;
      });
}

} // namespace

void add_actor_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<bot_flags>();
  auto* actor =
      app.add_subcommand("actor", "Inspect, call and repair the keyed actors of a bot")->require_subcommand(1);
  const auto of_bot = [&](const char* name, const char* help, const std::string& more, std::function<int()> run) {
    auto* out = of_bots::add_subcommand(*actor, *flags, call, name, help,
                                        std::string{"signet actor "} + name + " clinic " + more, std::move(run));
    out->add_option("BOT", flags->bot, "Name of the bot")->required();
    return out;
  };
  const auto of_one = [&](const char* name, const char* help, auto run) {
    auto* out = of_bot(name, help, "day/2027-01-04", [=, &call] {
      const auto who = find_actor(*flags);
      return who ? run(*flags, *who, call.flags) : report(who.error(), call.flags);
    });
    out->add_option("ACTOR", flags->user, "The actor as KIND/KEY, as printed by signet actor list")->required();
    return out;
  };
  of_bot("list", "List the actors of a bot that have received a message, sorted by kind and key", "day", [=, &call] {
    return list_actors(*flags, call.flags);
  })->add_option("KIND", flags->user, "List only actors of this kind");
  auto* state =
      of_one("state", "Show an actor's state, timers, pending call and number of waiting messages", of_bots::show_one);
  state->add_option("--table", flags->table, "Also print up to 20 rows of this table")->option_text("NAME");
  state->add_option("--after", flags->after, "Start the rows of --table after this key")->option_text("KEY");
  auto* tail = of_one("tail", "Print an actor's failures and its current state", tail_actor);
  tail->add_flag("-f,--follow", flags->follow, "Print again after each change, until interrupted");
  of_one("stop", "Stop an actor from starting new turns; its messages wait",
         control_actor(admin::bots::pause, "stopped: a running turn finishes, and new messages wait"));
  of_one("resume", "Resume a stopped actor", control_actor(admin::bots::resume, "resumed"));
  add_actor_edit_commands(*actor, call);
  add_query_commands(app, *actor, call);
}

} // namespace signet::cli
