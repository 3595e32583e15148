// signet bot dead-letters, signet bot retry, signet bot drop.
#include "tools/cli/bots/bot_asking.hpp"
#include "tools/cli/bots/bot_commands.hpp"

#include <algorithm>
#include <iostream>

namespace signet::cli {
namespace {

using admin::bots::dead_letter;

/// Reads all pages, from the letter `from` on.
result<nlohmann::json> read_letters(const of_bots::bot_flags& flags, std::uint64_t from) {
  for (auto out = nlohmann::json::array();;) {
    const auto page = of_bots::ask(flags, admin::bots::dead_letters, {.from = from});
    if (!page)
      return std::unexpected(page.error());
    if (page->empty())
      return out;
    out.insert(out.end(), page->raw.begin(), page->raw.end());
    from = page->back().letter + 1;
  }
}

void print_letter_choices(const admin::invocations::letter_choices& choices) {
  if (choices.retry_error)
    std::cout << "  cannot be retried: " << harmless(*choices.retry_error) << "\n";
  else if (choices.kind == "report")
    std::cout << "  this is a report of finished work, so there is nothing to retry\n";
  else if (choices.kind == "step")
    std::cout << "  its handler waits: a retry starts the step again with the same key, and a drop fails the step\n";
  if (choices.caller_waits)
    std::cout << "  its caller waits: " << (choices.can_retry ? "a retry can still answer it, and " : "")
              << "a drop refuses it\n";
  if (choices.needs_force)
    std::cout << "  " << harmless(*choices.needs_force) << "\n";
  else if (choices.can_cancel && choices.kind == "turn")
    std::cout << "  a drop undoes none of its earlier work; signet bot cancel --letter lets it compensate instead\n";
}

void print_letter(const dead_letter& letter) {
  std::cout << letter.letter << "  " << utc_text(letter.time_ms)
            << harmless(letter.actor.empty() ? "  user " + letter.user : "  actor " + readable_key(letter.actor))
            << "\n  after " << letter.attempts << (letter.attempts == 1 ? " attempt: " : " attempts: ")
            << harmless(letter.error) << "\n";
  if (!letter.cause_text.empty())
    std::cout << "  cause: " << harmless(letter.cause_text) << "\n";
  print_letter_choices(letter.choices);
  if (letter.steps > 0)
    std::cout << "  steps in its journal: " << letter.steps << "; signet trace shows which have succeeded"
              << (!letter.choices.can_retry ? ""
                  : letter.choices.kind == "uncaught"
                      ? ". A retry starts a failed step again, but raises a failed call or a timeout again"
                      : ". A retry replays their results, including failures")
              << "\n";
  if (!letter.awaited.empty() && letter.awaited.size() < letter.steps)
    std::cout << "    earlier waits that are not shown: " << letter.steps - letter.awaited.size() << "\n";
  for (const auto& awaited : letter.awaited)
    if (awaited != of_bots::awaits_group) // the journal does not name the members of other waits
      std::cout << "    awaited " << harmless(readable_key(awaited.substr(awaited.starts_with('/') ? 1 : 0))) << "\n";
  if (!letter.trace.empty())
    std::cout << paint(colour::dim, harmless_lines(letter.trace)) << "\n";
}

int list_letters(const of_bots::bot_flags& flags, const common_flags& common) {
  const auto raw = read_letters(flags, flags.letter);
  if (!raw)
    return report(raw.error(), common);
  if (common.json) {
    print(*raw);
    return exit_good;
  }
  const auto letters = read_json<std::vector<dead_letter>>(*raw);
  std::ranges::for_each(letters, print_letter);
  if (letters.empty())
    std::cout << "no dead letters\n";
  else if (std::ranges::any_of(letters, [](const dead_letter& each) { return each.choices.can_retry; }))
    std::cout << "next:  fix the cause, then run: signet bot retry " << flags.bot
              << " NUMBER   (signet bot drop discards a dead letter)\n";
  else
    std::cout << "next:  none of these can be retried; review each, then run: signet bot drop " << flags.bot
              << " NUMBER\n";
  return exit_good;
}

auto order_letter(const of_bots::bot_flags& flags, bool retries, std::uint64_t letter) {
  const admin::bots::control_request request{.letter = letter, .force = flags.force};
  return retries ? of_bots::ask_until_loaded(flags, admin::bots::retry, request)
                 : of_bots::ask(flags, admin::bots::drop, request);
}

std::string_view consequence_of_drop(const admin::invocations::letter_choices& choices) {
  if (choices.kind == "step" && choices.can_retry)
    return "dropped; the step fails, and its handler continues with that failure";
  return choices.caller_waits ? "dropped; its waiting caller is refused" : "dropped; the conversation continues";
}

int order_one_letter(const of_bots::bot_flags& flags, const common_flags& common, bool retries) {
  admin::invocations::letter_choices before;
  if (const auto shown = of_bots::ask(flags, admin::invocations::show, {.letter = flags.letter}))
    before = shown->choices.value_or(before);
  return of_bots::print_answer(order_letter(flags, retries, flags.letter), common, [&](const auto&) {
    if (retries)
      std::cout << "retrying; check the result with: signet bot dead-letters " << flags.bot << "\n";
    else
      std::cout << consequence_of_drop(before) << "\n";
  });
}

struct letter_tally {
  std::size_t processed = 0, skipped = 0, callers = 0, steps = 0;
  std::vector<std::uint64_t> refused;
};

void print_tally(const letter_tally& tally, const std::string& bot, const common_flags& common, bool retries) {
  if (common.json) {
    nlohmann::json counts{{"letters", tally.processed}};
    if (tally.skipped > 0)
      counts["skipped"] = tally.skipped;
    if (!tally.refused.empty())
      counts["refused"] = tally.refused;
    return print(counts);
  }
  std::cout << "dead letters " << (retries ? "retried: " : "dropped: ") << tally.processed << "\n";
  if (tally.skipped > 0)
    std::cout << "dead letters that cannot be retried: " << tally.skipped << "; see signet bot dead-letters " << bot
              << "\n";
  if (!retries && tally.callers > 0)
    std::cout << "waiting callers that are refused: " << tally.callers << "\n";
  if (!retries && tally.steps > 0)
    std::cout << "steps that fail in their handlers: " << tally.steps << "\n";
}

/// Of all letters that exist now.
int order_all_letters(const of_bots::bot_flags& flags, const common_flags& common, bool retries) {
  const auto raw = read_letters(flags, 0);
  if (!raw)
    return report(raw.error(), common);
  letter_tally tally;
  for (const auto& each : read_json<std::vector<dead_letter>>(*raw)) {
    if (retries && !each.choices.can_retry) {
      ++tally.skipped;
    } else if (const auto said = order_letter(flags, retries, each.letter)) {
      ++tally.processed;
      tally.callers += each.choices.caller_waits ? 1 : 0;
      tally.steps += each.choices.kind == "step" && each.choices.can_retry ? 1 : 0;
    } else if (said.error().code == ec::version_conflict) {
      std::cerr << "signet: " << said.error().context << "\n";
      tally.refused.push_back(each.letter);
    } else if (said.error().code != ec::not_found) {
      const auto progress = "; " + std::to_string(tally.processed) + " of " + std::to_string(raw->size()) +
                            " dead letters were processed";
      return report(fail(said.error(), said.error().context + progress).error(), common);
    }
  }
  print_tally(tally, flags.bot, common, retries);
  return tally.refused.empty() ? exit_good : exit_refused;
}

int order_letters(const of_bots::bot_flags& flags, const common_flags& common, bool retries) {
  if (flags.all == (flags.letter != 0))
    return report({ec::configuration, "give either the number of one dead letter or --all"}, common);
  return flags.all ? order_all_letters(flags, common, retries) : order_one_letter(flags, common, retries);
}

} // namespace

void add_letter_commands(CLI::App& bot, invocation& call) {
  auto flags = std::make_shared<of_bots::bot_flags>();
  auto* list = of_bots::add_subcommand(
      bot, *flags, call, "dead-letters",
      "List all dead letters of a bot (failed work that waits for an operator) with cause, error and stack trace",
      "signet bot dead-letters greeter", [flags, &call] { return list_letters(*flags, call.flags); });
  auto* retry = of_bots::add_subcommand(
      bot, *flags, call, "retry", "Retry a dead letter on the current release, resuming where it stopped",
      "signet bot retry greeter 3", [flags, &call] { return order_letters(*flags, call.flags, true); });
  auto* drop = of_bots::add_subcommand(
      bot, *flags, call, "drop",
      "Discard a dead letter; a caller that waits for it is refused, and a step fails in its handler",
      "signet bot drop greeter 3", [flags, &call] { return order_letters(*flags, call.flags, false); });
  for (auto* each : {list, retry, drop})
    each->add_option("NAME", flags->bot, "Name of the bot")->required();
  for (auto* each : {retry, drop})
    each->add_option("LETTER", flags->letter, "Number of the dead letter, as printed by signet bot dead-letters");
  list->add_option("--from", flags->letter, "Start at this dead letter number")->option_text("N");
  retry->add_flag("--all", flags->all, "Retry all dead letters of the bot that can be retried");
  drop->add_flag("--all", flags->all, "Drop all dead letters of the bot");
  retry->add_flag("--force", flags->force,
                  "Retry even if the caller has moved on, or a replay cannot show that the current release matches");
}

} // namespace signet::cli
