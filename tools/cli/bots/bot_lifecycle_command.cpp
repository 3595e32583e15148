// signet bot move, signet bot cancel, signet bot remove.
#include "messages/entries/actor_parts.hpp"
#include "tools/cli/bots/bot_asking.hpp"
#include "tools/cli/bots/bot_commands.hpp"
#include "tools/cli/bots/pinned_invocations.hpp"
#include "tools/cli/client_library.hpp"

#include <iostream>
#include <unistd.h>

namespace signet::cli {
namespace {

struct lifecycle_flags {
  of_bots::bot_flags bot;
  std::string actor;
  std::uint64_t from = 0;
  bool yes = false;
};

/// The actor or conversation that --actor or --user names.
result<permalink> find_selected(const lifecycle_flags& flags, const common_flags& common) {
  return flags.actor.empty() ? home::find(common.home).resolve(flags.bot.user) : id_of_actor(encoded_key(flags.actor));
}

int cancel_invocation(const lifecycle_flags& flags, const common_flags& common) {
  if ((flags.bot.letter != 0) + !flags.bot.user.empty() + !flags.actor.empty() != 1)
    return report({ec::configuration,
                   "select the invocation to cancel with exactly one of --actor KIND/KEY, --user WHO, or --letter N"},
                  common);
  if (flags.bot.letter != 0) {
    const admin::bots::control_request request{.letter = flags.bot.letter, .force = flags.bot.force};
    return of_bots::print_answer(
        of_bots::ask_until_loaded(flags.bot, admin::bots::cancel, request), common, [](const auto&) {
          std::cout << "cancelling; the handler resumes at its last wait with a cancellation, and may compensate\n";
        });
  }
  const auto who = find_selected(flags, common);
  if (!who)
    return report(who.error(), common);
  return of_bots::control(flags.bot, common, admin::bots::cancel, {.user = who->hex(), .force = flags.bot.force},
                          "cancellation requested; a suspended handler may catch it and compensate\n"
                          "  A compensation that is in progress is interrupted only with --force.\n"
                          "  A failing turn becomes a dead letter. If it follows a wait, repeat the command for that.\n"
                          "  If the bot or the actor is paused, the handler sees it after a resume.");
}

int move_invocations(const lifecycle_flags& flags, const common_flags& common) {
  if (flags.bot.all + !flags.bot.user.empty() + !flags.actor.empty() != 1)
    return report({ec::configuration,
                   "select the invocations to move with exactly one of --actor KIND/KEY, --user WHO, or --all"},
                  common);
  admin::bots::move_request request{.index = flags.bot.release, .from = flags.from, .force = flags.bot.force};
  if (!flags.bot.all) {
    const auto who = find_selected(flags, common);
    if (!who)
      return report(who.error(), common);
    request.user = who->hex();
  }
  const auto outcome = of_bots::move_pinned(flags.bot, std::move(request));
  if (!outcome.failure || outcome.moved > 0 || !outcome.refused.empty()) {
    of_bots::report_refused_moves(outcome);
    if (common.json)
      print(of_bots::json_of_move(outcome));
    else
      of_bots::print_moved(outcome);
  }
  if (outcome.failure)
    return report(*outcome.failure, common);
  return outcome.refused.empty() ? exit_good : exit_refused;
}

void print_holdings(std::ostream& out, const admin::bots::stored_counts& holdings) {
  const std::array<std::pair<std::uint64_t, const char*>, 9> lines{
      {{holdings.messages, "messages that it has not handled"},
       {holdings.mail, "tells and calls that it has not handled"},
       {holdings.invocations, "suspended handlers"},
       {holdings.timers, "timers"},
       {holdings.dead_letters, "dead letters"},
       {holdings.states, "states of users and actors"},
       {holdings.rows, "rows of tables"},
       {holdings.settings, "settings, secrets and grants"},
       {holdings.releases, "releases"}}};
  for (const auto& [count, meaning] : lines)
    out << "  " << meaning << ": " << count << "\n";
}

status confirm_removal(const std::string& name, const admin::bots::stored_counts& holdings) {
  std::cerr << "Removing " << name << " permanently deletes its inbox and the following:\n";
  print_holdings(std::cerr, holdings);
  if (::isatty(STDIN_FILENO) == 0)
    return fail(ec::configuration, "nothing was removed; to confirm: signet bot remove " + name + " --yes");
  std::cerr << "Type the name of the bot to confirm: ";
  if (std::string typed; !std::getline(std::cin, typed) || typed != name)
    return fail(ec::configuration, "that is not the name of the bot; nothing was removed");
  return {};
}

int remove_deployed_bot(const lifecycle_flags& flags, const common_flags& common) {
  const auto& name = flags.bot.bot;
  const auto holdings = of_bots::ask(flags.bot, admin::bots::holdings);
  if (!holdings)
    return report(holdings.error(), common);
  if (const auto confirmed = flags.yes ? status{} : confirm_removal(name, *holdings); !confirmed)
    return report(confirmed.error(), common);
  auto said = of_bots::ask(flags.bot, admin::bots::remove);
  while (said)
    said = of_bots::ask(flags.bot, admin::bots::remove);
  if (said.error().code != ec::not_found)
    return report(
        fail(said.error(), said.error().context + "; the removal may have begun, so run the same command again")
            .error(),
        common);
  if (common.json) {
    print({{"bot", name}, {"deleted", holdings->raw}});
    return exit_good;
  }
  std::cout << name << " is removed. Deleted:\n";
  print_holdings(std::cout, *holdings);
  std::cout
      << "Messages to it are refused. Deploying the name again starts an empty bot with the same identity and owner.\n";
  return exit_good;
}

} // namespace

void add_bot_lifecycle(CLI::App& bot, invocation& call) {
  auto flags = std::make_shared<lifecycle_flags>();
  auto* move = of_bots::add_subcommand(
      bot, flags->bot, call, "move", "Move pinned invocations to another release of the bot",
      "signet bot move bank --actor teller/7", [=, &call] { return move_invocations(*flags, call.flags); });
  move->add_option("NAME", flags->bot.bot, "Name of the bot")->required();
  move->add_option("--actor", flags->actor, "Move the invocation of this actor")
      ->check(not_empty())
      ->option_text("KIND/KEY");
  move->add_option("--user", flags->bot.user,
                   "Move the invocation of this user's conversation (identity name, alias or permalink)")
      ->check(not_empty())
      ->option_text("WHO");
  move->add_flag("--all", flags->bot.all, "Move all pinned invocations");
  move->add_option("--from", flags->from, "Move only invocations that are pinned to this release")->option_text("N");
  move->add_option("--release", flags->bot.release, "Release to move them to (default: the current release)")
      ->option_text("N");
  move->add_flag("--force", flags->bot.force, "Move them even if a replay cannot show that the release matches");

  auto* cancel = of_bots::add_subcommand(
      bot, flags->bot, call, "cancel",
      "Cancel the suspended or failing invocation of an actor or a conversation, or that of a dead letter",
      "signet bot cancel shop --actor order/17", [=, &call] { return cancel_invocation(*flags, call.flags); });
  cancel->add_option("NAME", flags->bot.bot, "Name of the bot")->required();
  cancel->add_option("--actor", flags->actor, "Cancel the invocation of this actor")
      ->check(not_empty())
      ->option_text("KIND/KEY");
  cancel
      ->add_option("--user", flags->bot.user,
                   "Cancel the invocation of this user's conversation (identity name, alias or permalink)")
      ->check(not_empty())
      ->option_text("WHO");
  cancel->add_option("--letter", flags->bot.letter, "Resume the handler of this dead letter with a cancellation")
      ->option_text("N");
  cancel->add_flag("--force", flags->bot.force,
                   "Also interrupt a compensation; with --letter, do not check that the current release matches");

  auto* remove = of_bots::add_subcommand(
      bot, flags->bot, call, "remove", "Permanently delete a bot with its state, pending work and releases",
      "signet bot remove greeter", [=, &call] { return remove_deployed_bot(*flags, call.flags); });
  remove->add_option("NAME", flags->bot.bot, "Name of the bot")->required();
  remove->add_flag("--yes", flags->yes, "Do not ask for confirmation");
}

} // namespace signet::cli
