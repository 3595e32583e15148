// signet bot: deploys bots to a running node and operates them. For those who write one see bot_run_command.cpp.

#include "signet/turn_json.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/bots/bot_asking.hpp"
#include "tools/cli/bots/bot_commands.hpp"
#include "tools/cli/bots/bot_deploy_command.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/unlocking.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <functional>
#include <iostream>
#include <nlohmann/json.hpp>
#include <thread>

namespace signet::cli {
namespace {
using namespace std::chrono_literals;
using namespace of_bots;

// ---- looking ---------------------------------------------------------------------------------------------------------

struct manifest_version {
  std::string version{};
  SIGNET_JSON_FIELDS(version)
};

std::string version_of(const admin::bots::deployment& deployed) {
  return harmless(read_json_text<manifest_version>(deployed.manifest.text).version);
}

void show_line(const admin::bots::description& bot) {
  const auto letters = bot.dead_letters;
  const auto version = version_of(bot.deployed);
  std::cout << harmless(bot.name) << (version.empty() ? "" : " " + version) << "  release " << bot.release
            << (bot.paused ? "  " + paint(colour::yellow, "paused") : "") << "  turns " << bot.turns
            << "  failures " << bot.failures << "  dead letters "
            << (letters > 0 ? paint(colour::red, std::to_string(letters)) : "0");
  if (const auto dropped = bot.letters_dropped; dropped > 0)
    std::cout << " (and " << dropped << " older ones, dropped)";
  std::cout << "  failed invocations " << bot.failed_invocations << "\n";
}

void show_bot(const admin::bots::description& bot) {
  show_line(bot);
  const auto owner = harmless(bot.owner.value_or(""));
  std::cout << "  identity " << harmless(bot.bot) << "\n  owner "
            << (owner.empty()             ? "none yet; the next deployer becomes the owner"
                : owner == bot.bot ? "the cluster operator"
                                            : "identity " + owner)
            << "\n";
  const auto runner = bot.here.value_or(admin::runner_status{});
  const bool leads_here = runner.phase == "working";
  if (!leads_here && !runner.cluster) {
    std::cout << "  runs on the leader, which is another node (see signet cluster status)\n";
    return;
  }
  const auto here = runner.cluster.value_or(admin::cluster_runner_status{{}, runner.activity, runner.details});
  const auto leader = leads_here ? std::string{"this node"} : "node " + harmless(here.leader);
  std::cout << (here.nodes.size() > 1 ? "  scheduled on " : "  runs on ") << leader << ", epoch " << here.details.epoch
            << ", process " << harmless(here.activity.host)
            << "\n  conversations at work " << here.activity.conversations << ", turns running " << here.activity.running << ", waiting to retry "
            << here.activity.backing_off << "\n  since it started on " << leader << ": turns " << here.details.turns << ", messages "
            << here.details.messages << ", failures " << here.details.failures << ", processes lost "
            << here.activity.hosts_lost << "\n";
  for (const auto& each : here.nodes)
    std::cout << "  node " << harmless(each.node) << ": " << harmless(each.host) << ", running " << each.running << ", runs "
              << each.runs << (each.reason.empty() ? "" : "; " + harmless(each.reason)) << "\n";
  for (const auto& [name, waiting] : here.details.outages)
    std::cout << paint(colour::yellow, "  outage: ") << harmless(name) << " is failing; conversations waiting for it: " << waiting << "\n";
  if (const auto restless = harmless(here.details.restless); !restless.empty())
    std::cout << paint(colour::yellow, "  never idle: ") << restless << "\n";
  if (const auto last = harmless(here.details.last_failure); !last.empty())
    std::cout << "  last failure: " << last << "\n";
}

void show_releases(const std::vector<admin::bots::release_entry>& releases) {
  for (const auto& each : releases) {
    const auto program = harmless(each.deployed.program.value_or(""));
    std::cout << (each.runs ? paint(colour::green, "* ") : "  ") << each.release << "  "
              << utc_text(each.time_ms) << "  " << version_of(each.deployed) << "  "
              << (program.empty() ? "built in" : "program " + program.substr(0, 16))
              << (each.rolled_back ? "  rolled back" : "") << "\n";
    const auto actors = each.pinned_actors;
    if (!actors.empty())
      std::cout << "    pinned invocations: " << each.pinned << "\n";
    for (const auto& actor : actors)
      std::cout << "      " << harmless(readable_key(actor)) << "\n";
    if (each.pinned > actors.size())
      std::cout << "      and " << each.pinned - actors.size() << " more\n";
  }
}

int list_releases(const bot_flags& flags, const common_flags& common) {
  const auto said = ask(flags, admin::bots::releases);
  const auto code = print_answer(said, common, show_releases);
  if (said && std::ranges::any_of(*said, [](const auto& each) { return each.pinned > each.pinned_actors.size(); }))
    say_list_is_incomplete("pinned actors", "signet invocation list " + flags.bot + " shows the release of each invocation");
  return code;
}

/// The bot's own log; with --follow until interrupted.
int tail(const bot_flags& flags, const common_flags& common) {
  std::uint64_t seen = 0;
  for (;;) {
    if (auto printed = print_bot_log(flags, seen, common); !printed)
      return report(printed.error(), common);
    if (!flags.follow)
      return exit_good;
    std::this_thread::sleep_for(300ms);
  }
}

// ---- operating -------------------------------------------------------------------------------------------------------

int order(const bot_flags& flags, const common_flags& common, const admin::bots::control_endpoint& what, const std::string& done) {
  admin::bots::control_request request;
  if (!flags.user.empty()) {
    auto user = home::find(common.home).resolve(flags.user);
    if (!user)
      return report(user.error(), common);
    request.user = user->hex();
  }
  return control(flags, common, what, std::move(request), done);
}

int show_user(const bot_flags& flags, const common_flags& common) {
  const auto user = home::find(common.home).resolve(flags.user);
  return user ? show_one(flags, *user, common) : report(user.error(), common);
}

} // namespace

void add_bot_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<bot_flags>();
  auto* bot = app.add_subcommand("bot", "Deploy, inspect and operate bots");
  bot->require_subcommand(1);
  const auto subcommand = [&](const char* name, const char* help, const std::string& shown, std::function<int()> run) {
    return add_subcommand(*bot, *flags, call, name, help, shown, std::move(run));
  };
  const auto named = [&](CLI::App* command) { command->add_option("NAME", flags->bot, "Name of the bot")->required(); return command; };
  const auto for_user = [&](CLI::App* command, bool required) {
    command->add_option("--user", flags->user, "Identity name, alias or permalink of the person")
      ->check(not_empty())->required(required)->option_text("WHO");
  };

  auto* deployed = subcommand("deploy",
                              "Deploy a program as a bot, replacing the release of the same name without losing or duplicating "
                              "messages",
                              "signet bot deploy build/greeter", [=, &call] { return deploy(*flags, call.flags); });
  add_bot_run(*bot, call);
  add_bot_config(*bot, call);
  add_bot_lifecycle(*bot, call);
  add_actor_commands(app, call);
  deployed->add_option("FILE", flags->file, "Executable, script, or directory with a bot and its dependencies")->required();
  const auto signed_as = [&](CLI::App* command) {
    auto* as = command->get_option("--as");
    as->description("Sign as this local identity, the bot's owner; with --node, the identity that has a grant for the bot");
    as->remove_needs(command->get_option("--node"));
  };
  signed_as(deployed);
  deployed->add_flag("--changed-fields", flags->changed_fields, "Deploy even if a field of the stored state has changed its name or type");
  deployed->add_flag("--allow-network", flags->allow_network, "Allow the bot to open network sockets, if it requests that permission");

  auto* back = named(subcommand("rollback", "Roll a bot back to an earlier release", "signet bot rollback greeter",
                                [=, &call] { return rollback(*flags, call.flags); }));
  back->add_option("--release", flags->release, "Release to run, as listed by signet bot releases (default: the newest earlier one that loads)")
    ->option_text("N");
  back->add_flag("--reopen", flags->may_reopen, "Roll back even if that opens types or queries that the current release restricts");
  back->add_flag("--move", flags->moves, "Also move the invocations that are pinned to the release that it leaves, as signet bot move does");
  signed_as(back);
  auto* given = named(add_local_subcommand(*bot, *flags, call, "hand-over", "Transfer the ownership of a bot, as the cluster operator",
                                 "signet bot hand-over greeter --to bob",
                                 [=, &call] { return order(*flags, call.flags, admin::bots::hand_over, flags->bot + " has a new owner"); }));
  given->add_option("--to", flags->user, "Identity name, alias or permalink of the new owner (default: the cluster operator)")
    ->check(not_empty())
    ->option_text("WHO");
  add_home(*given, call);
  named(subcommand("releases", "List the releases of a bot and the invocations that are pinned to each", "signet bot releases greeter",
                   [=, &call] { return list_releases(*flags, call.flags); }));
  subcommand("list", "List the bots in the cluster", "signet bot list", [=, &call] {
    return print_answer(ask(*flags, admin::bots::list), call.flags, [](const auto& all) { std::for_each(all.begin(), all.end(), show_line); });
  });
  named(subcommand("stats", "Show a bot's status and counters", "signet bot stats greeter",
                   [=, &call] { return print_answer(ask(*flags, admin::bots::show), call.flags, show_bot); }));
  auto* state = named(subcommand("state",
                                 "Show a bot's state, timers and number of waiting messages for one user",
                                 "signet bot state greeter --user alice",
                                 [=, &call] { return show_user(*flags, call.flags); }));
  for_user(state, true);
  add_key_file(*state, call);  // not needed; scripts may give it
  named(subcommand("tail", "Print a bot's log: its failures and its standard error output", "signet bot tail greeter --follow",
                   [=, &call] { return tail(*flags, call.flags); }))
    ->add_flag("-f,--follow", flags->follow, "Keep printing new lines until interrupted");

  add_letter_commands(*bot, call);
  for_user(named(subcommand("pause",
                            "Pause a bot, or only its conversation with --user; running turns finish and messages wait",
                            "signet bot pause greeter --user alice",
                            [=, &call] { return order(*flags, call.flags, admin::bots::pause,
                              "paused: running turns finish, and new messages wait"); })),
           false);
  for_user(named(subcommand("resume", "Resume a paused bot, or only its conversation with --user", "signet bot resume greeter --user alice",
                            [=, &call] { return order(*flags, call.flags, admin::bots::resume,
                              flags->user.empty() ? "resumed, except for users who were paused individually"
                                                  : "resumed, unless the whole bot is paused"); })),
           false);
}

} // namespace signet::cli
