// signet invocation list|show|kill, and signet console
#include "messages/entries/actor_parts.hpp"
#include "messages/util/typed_values.hpp"
#include "tools/cli/bots/bot_asking.hpp"
#include "tools/cli/bots/invocation_output.hpp"

#include <iostream>
#include <thread>

namespace signet::cli {
namespace {

/// A search for finished invocations stops after it has read this many parts of the log without a match.
constexpr int empty_log_pages_max = 32;

struct invocation_flags : of_bots::bot_flags {
  admin::invocations::list_request filter;
  std::string older_than, record;
};

result<admin::invocations::page> read_invocations(const invocation_flags& flags) {
  auto request = flags.filter;
  const auto age_s = flags.older_than.empty() ? 0 : read_span(flags.older_than);
  if (!age_s)
    return fail(age_s.error(), "--older-than: " + age_s.error().context);
  request.older_than_ms = std::uint64_t{*age_s} * 1'000;
  admin::invocations::page out;
  int empty_pages = 0;
  do {
    const auto page = of_bots::ask(flags, admin::invocations::list, request);
    if (!page)
      return std::unexpected(page.error());
    out.invocations.insert(out.invocations.end(), page->invocations.begin(), page->invocations.end());
    out.now_ms = page->now_ms;
    out.after = page->after;
    request.after = page->after.value_or("");
    request.limit -= static_cast<std::uint32_t>(page->invocations.size());
    empty_pages += is_finished_state(request.state) && page->invocations.empty() ? 1 : 0;
  } while (out.after && request.limit > 0 && empty_pages < empty_log_pages_max);
  return out;
}

int list_invocations(const invocation_flags& flags, const common_flags& common) {
  const auto page = read_invocations(flags);
  if (!page)
    return report(page.error(), common);
  if (common.json)
    std::cout << to_json_text(*page) << "\n";
  else if (page->invocations.empty())
    std::cout << "no invocations match" << (page->after ? " so far" : "") << "\n";
  else
    print_invocation_table(*page);
  if (page->after)
    of_bots::say_list_is_incomplete("invocations", "for the next page, add: --after " + *page->after);
  return exit_good;
}

auto ask_invocation(const invocation_flags& flags) {
  return of_bots::ask(flags, admin::invocations::show, {.actor = flags.user});
}

/// Of a finished invocation or a dead letter.
int show_with_contents(const invocation_flags& flags, const common_flags& common) {
  const admin::invocations::show_request which{.letter = flags.record.empty() ? flags.letter : 0,
                                               .record = flags.record};
  auto shown = of_bots::ask(flags, admin::invocations::show, which);
  if (!shown)
    return report(shown.error(), common);
  const auto contents = of_bots::ask(flags, admin::invocations::contents, which);
  if (!contents)
    return report(contents.error(), common);
  shown->raw.update(contents->raw);
  return of_bots::print_answer(shown, common, [&](const admin::invocations::details& details) {
    print_invocation(details);
    print_contents(*contents);
  });
}

int show_selected_invocation(const invocation_flags& flags, const common_flags& common) {
  if (!flags.record.empty() || flags.letter != 0)
    return show_with_contents(flags, common);
  if (flags.user.empty())
    throw CLI::RequiredError{"ACTOR, --letter or --record"};
  return of_bots::print_answer(ask_invocation(flags), common, print_invocation);
}

/// Whether it has ended. The order is repeated, because a turn that was ending may have begun another wait.
result<bool> kill_and_wait(const invocation_flags& flags, const admin::invocations::entry& target) {
  constexpr int polls_max = 100, polls_each_order = 20;
  for (int poll = 0; poll < polls_max; ++poll) {
    if (poll % polls_each_order == 0) {
      const auto ordered = of_bots::ask(flags, admin::bots::kill,
                                        {.user = id_of_actor(encoded_key(flags.user)).hex(), .invocation = target.id});
      if (!ordered && ordered.error().code != ec::not_found)
        return std::unexpected(ordered.error());
    }
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
    const auto current = ask_invocation(flags);
    if (!current && current.error().code != ec::not_found)
      return std::unexpected(current.error());
    if (!current || current->invocation.id != target.id)
      return true;
    if (current->invocation.paused)
      break;
  }
  return false;
}

/// 0: there is none.
result<std::uint64_t> find_letter_of(invocation_flags flags, const admin::invocations::entry& target) {
  flags.filter = {.state = "dead", .search = target.actor, .limit = UINT32_MAX};
  return read_invocations(flags).transform([&](const admin::invocations::page& page) {
    const auto found = std::ranges::find_if(
        page.invocations, [&](const auto& each) { return each.actor == target.actor && each.id == target.id; });
    return found == page.invocations.end() ? 0 : found->letter.value_or(0);
  });
}

int kill_invocation(const invocation_flags& flags, const common_flags& common) {
  const auto target = ask_invocation(flags);
  const auto has_ended = target.and_then([&](const auto& shown) { return kill_and_wait(flags, shown.invocation); });
  const auto letter =
      has_ended.and_then([&](bool is_over) { return is_over ? find_letter_of(flags, target->invocation) : 0; });
  if (!letter)
    return report(letter.error(), common);
  if (*has_ended && *letter == 0)
    return report({ec::not_found, "the invocation has ended by itself before it could be killed"}, common);
  if (common.json)
    print({{"pending", !*has_ended}, {"letter", *has_ended ? nlohmann::json(*letter) : nullptr}});
  else if (*has_ended)
    std::cout << "killed: it is now dead letter " << *letter << "\n";
  else
    std::cout << "the kill is recorded, and takes effect when "
              << (target->invocation.paused
                      ? "the actor is resumed"
                      : "the running attempt has ended or timed out, and the bot's program can run")
              << "\n";
  return exit_good;
}

void add_invocation_filters(CLI::App& list, invocation_flags& flags) {
  list.add_option("BOT", flags.bot, "Name of the bot (default: all bots)");
  list.add_option("--state", flags.filter.state,
                  "running, calling, sleeping, waiting, retrying or dead; for the last 7 days also done, refused, "
                  "cancelled or failed")
      ->option_text("STATE");
  list.add_option("--kind", flags.filter.kind, "Only actors of this kind; user selects conversations")
      ->option_text("KIND");
  list.add_option("--search", flags.filter.search, "Only actors whose KIND/KEY contains this text")
      ->option_text("TEXT");
  list.add_option("--older-than", flags.older_than,
                  "Only those that have been in their state for this long, such as 1h")
      ->option_text("DURATION");
  list.add_option("--limit", flags.filter.limit, "Size of the page")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str()
      ->option_text("N");
  list.add_option("--after", flags.filter.after, "Continue after the previous page")->option_text("POSITION");
}

} // namespace

void add_invocation_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<invocation_flags>();
  auto* parent = app.add_subcommand("invocation", "List, inspect and end the invocations of bots' handlers")
                     ->require_subcommand(1);
  auto* list = of_bots::add_subcommand(
      *parent, *flags, call, "list",
      "List invocations and dead letters, starting with those that have waited longest or finished last",
      "signet invocation list shop --state retrying --older-than 1h",
      [flags, &call] { return list_invocations(*flags, call.flags); });
  add_invocation_filters(*list, *flags);

  auto* show = of_bots::add_subcommand(
      *parent, *flags, call, "show",
      "Show what an invocation waits for, its last error and its journal, or the input and result of a finished one",
      "signet invocation show shop order/7", [flags, &call] { return show_selected_invocation(*flags, call.flags); });
  auto* kill = of_bots::add_subcommand(
      *parent, *flags, call, "kill", "Make a dead letter of an invocation, without resuming its handler",
      "signet invocation kill shop order/7", [flags, &call] { return kill_invocation(*flags, call.flags); });
  for (auto* each : {show, kill}) {
    each->add_option("BOT", flags->bot, "Name of the bot")->required();
    each->add_option("ACTOR", flags->user, "KIND/KEY or user/PERMALINK, as printed by signet invocation list")
        ->required(each == kill);
  }
  show->add_option("--letter", flags->letter, "Show this dead letter instead")->option_text("NUMBER");
  show->add_option("--record", flags->record,
                   "Show this finished invocation instead, as listed by signet invocation list")
      ->option_text("RECORD");

  of_bots::add_local_subcommand(
      app, *flags, call, "console",
      "Print a link to the console's pages on invocations; it works on this machine for 30 minutes",
      "signet console --data signet-data", [flags, &call] {
        return of_bots::print_answer(ask_node(flags->data, admin::invocations::make_console_link), call.flags,
                                     [](const auto& link) { std::cout << harmless(link.url) << "\n"; });
      });
}

} // namespace signet::cli
