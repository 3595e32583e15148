// signet query, signet actor query: run a read-only handler of a bot, as a client or as the operator.

#include "clients/cpp/queries.hpp"
#include "messages/entries/actor_parts.hpp"
#include "messages/envelope/canonical.hpp"
#include "tools/cli/bots/bot_asking.hpp"
#include "tools/cli/bots/bot_commands.hpp"
#include "tools/cli/messages/messages.hpp"
#include "tools/cli/node_list.hpp"

#include <iostream>
#include <unistd.h>

namespace signet::cli {
namespace {

struct query_flags {
  of_bots::bot_flags bot;
  message_flags client;
  std::string actor, name, text;
};

int print_query_reply(const query_reply& reply, const common_flags& common) {
  if (reply.how == query_reply::kind::answered) {
    if (common.json)
      print({{"type", reply.type}, {"text", reply.text}});
    else
      std::cout << (is_terminal(STDOUT_FILENO) ? harmless_lines(reply.text) : reply.text) << "\n";
    return exit_good;
  }
  const bool is_refused = reply.how == query_reply::kind::refused;
  if (common.json)
    print({{is_refused ? "refusal" : "failure", reply.text}});
  std::cerr << "signet: " << (is_refused ? "the query was refused: " : "") << harmless(reply.text) << "\n";
  return exit_refused;
}

int query_as_client(const query_flags& flags, const common_flags& common) {
  const auto actor = encoded_key(flags.actor);
  if (const auto valid = validate_query(flags.name, flags.text, actor); !valid)
    return report(valid.error(), common);
  const auto where = home::find(common.home);
  const auto bot = where.resolve(flags.bot.bot);
  const auto own = bot.and_then([&](const auto&) { return where.load(flags.client.as); });
  if (!own)
    return report(own.error(), common);
  const auto options = options_from(flags.client, common);
  auto first = connect_to_any(where, *own, options, common);
  if (!first)
    return report(first.error(), common);
  failover_connection connection{where, *own, node_urls(common), options, print_warning};
  connection.adopt(std::move(*first));
  const auto reply = query_bot(connection, *bot, flags.name, flags.text, actor);
  return reply ? print_query_reply(*reply, common) : report(reply.error(), common);
}

int query_as_operator(const query_flags& flags, const common_flags& common) {
  constexpr std::string_view of_user = "user/";
  for (const auto* each : {&flags.actor, &flags.name, &flags.text})
    if (!is_clean_text(as_bytes(*each), SIZE_MAX))
      return report({ec::configuration, "the actor, name and text of a query must be UTF-8 text"}, common);
  const auto actor = flags.actor.starts_with(of_user)
                         ? home::find(common.home).resolve(flags.actor.substr(of_user.size())).transform(actor_of_user)
                         : encoded_key(flags.actor);
  const auto said = actor.and_then([&](const std::string& found) {
    return of_bots::ask(flags.bot, admin::bots::query, {.actor = found, .name = flags.name, .text = flags.text});
  });
  if (!said)
    return report(said.error(), common);
  if (const auto node = flags.bot.remote ? fail(ec::not_found) : ask_status(flags.bot.data); node && !node->ready)
    std::cerr << "signet: warning: this node is not ready, so the reply may be out of date; see signet status\n";
  if (said->failure)
    return print_query_reply({query_reply::kind::failed, "the query has failed: " + *said->failure}, common);
  if (said->refusal)
    return print_query_reply({query_reply::kind::refused, *said->refusal}, common);
  return print_query_reply({query_reply::kind::answered, said->text.value_or(""), said->type.value_or("")}, common);
}

void add_query_arguments(CLI::App& command, query_flags& flags) {
  command.add_option("NAME", flags.name, "Name of the query")->required();
  command.add_option("TEXT", flags.text, "Text for the query's handler");
}

} // namespace

void add_query_commands(CLI::App& app, CLI::App& actor, invocation& call) {
  auto flags = std::make_shared<query_flags>();
  auto* asked = app.add_subcommand("query", "Run a read-only query of a bot, and print its reply");
  asked->add_option("BOT", flags->bot.bot, "Alias or permalink of the bot")->required();
  add_query_arguments(*asked, *flags);
  asked->add_option("--actor", flags->actor, "Query this actor (default: your own conversation with the bot)")
      ->check(not_empty())
      ->option_text("KIND/KEY");
  asked->add_option("--as", flags->client.as, "Name of the local identity to use")->required()->option_text("NAME");
  asked->add_option("--timeout", flags->client.patience_s, "Seconds to wait for a response from the node")
      ->check(CLI::PositiveNumber)
      ->capture_default_str()
      ->option_text("S");
  add_network(*asked, call, flags->client.trust);
  add_json(*asked, call);
  example(*asked, "signet query shop status --actor order/17 --as alice");
  asked->callback([=, &call] { call.code = query_as_client(*flags, call.flags); });

  auto* inspected = of_bots::add_subcommand(
      actor, flags->bot, call, "query", "Run a read-only query of an actor on this node, and print its reply",
      "signet actor query shop order/17 status", [=, &call] { return query_as_operator(*flags, call.flags); });
  inspected->add_option("BOT", flags->bot.bot, "Name of the bot")->required();
  inspected->add_option("ACTOR", flags->actor, "The actor as KIND/KEY, or user/WHO for a conversation")->required();
  add_query_arguments(*inspected, *flags);
}

} // namespace signet::cli
