#include "tools/cli/bots/invocation_output.hpp"

#include "tools/cli/output.hpp"

#include <iostream>
#include <spdlog/fmt/fmt.h>
#include <sstream>

namespace signet::cli {
namespace {

std::string invocation_wait_text(const admin::invocations::entry& of) {
  auto parts = of.waits_for;
  if (of.letter)
    parts.push_back("dead letter " + std::to_string(*of.letter));
  if (of.until_ms)
    parts.push_back("until " + utc_text(*of.until_ms));
  if (of.paused)
    parts.emplace_back("the actor is paused");
  if (of.killed)
    parts.emplace_back("a kill is pending");
  return harmless(fmt::format("{}", fmt::join(parts, ", ")));
}

} // namespace

std::string elapsed_text(std::uint64_t from_ms, std::uint64_t to_ms) {
  constexpr std::uint64_t second = 1'000, minute = 60 * second, hour = 60 * minute, day = 24 * hour;
  const auto ms = to_ms - std::min(from_ms, to_ms);
  if (ms < second)
    return fmt::format("{} ms", ms);
  if (ms < 2 * minute)
    return fmt::format("{:.1f} s", static_cast<double>(ms) / second);
  if (ms < 2 * hour)
    return fmt::format("{} min", ms / minute);
  return ms < 2 * day ? fmt::format("{} h", ms / hour) : fmt::format("{} days", ms / day);
}

std::string failure_text(const admin::invocations::failure& what) {
  return harmless(what.error + (what.message ? ": " + *what.message : "") + (what.line ? "  at " + *what.line : ""));
}

void print_invocation_table(const admin::invocations::page& page) {
  std::size_t bot_width = 3, actor_width = 5;
  for (const auto& each : page.invocations) {
    bot_width = std::max(bot_width, each.bot.size());
    actor_width = std::clamp<std::size_t>(each.actor.size(), actor_width, 40);
  }
  constexpr auto columns = "{:<{}}  {:<{}}  {:<8}  {:>8}  {:>7}  {}\n";
  std::cout << fmt::format(columns, "BOT", bot_width, "ACTOR", actor_width, "STATE", "AGE", "RELEASE", "WAITS FOR");
  for (const auto& each : page.invocations) {
    std::cout << fmt::format(columns, harmless(each.bot), bot_width, harmless(each.actor), actor_width,
                             harmless(each.state), elapsed_text(each.since_ms, page.now_ms), each.release,
                             invocation_wait_text(each));
    if (each.last_failure)
      std::cout << "  " << failure_text(*each.last_failure) << "\n";
  }
}

void print_invocation(const admin::invocations::details& what) {
  const auto& entry = what.invocation;
  const auto field = [](std::string_view name, const std::string& text) {
    std::cout << fmt::format("  {:<10} {}\n", name, text);
  };
  std::cout << harmless(entry.bot + " " + entry.actor + "  " + entry.state) << " for "
            << elapsed_text(entry.since_ms, what.now_ms) << "\n";
  field("started", utc_text(entry.started_ms));
  field("release", std::to_string(entry.release));
  if (const auto wait = invocation_wait_text(entry); !wait.empty())
    field(entry.waits_for.empty() ? "details" : "waits for", wait);
  if (entry.last_failure) {
    field("attempts", std::to_string(entry.attempts));
    field("error", failure_text(*entry.last_failure));
    std::istringstream lines{entry.last_failure->trace};
    for (std::string line; std::getline(lines, line);)
      field("", "  " + harmless(line));
  }
  if (entry.trace)
    field("trace", "signet trace " + harmless(*entry.trace));
  if (what.earlier_events > 0)
    field("journal", std::to_string(what.earlier_events) +
                         (what.journal.empty() ? " events were deleted" : " earlier events are not shown"));
  for (const auto& each : what.journal)
    field(&each == what.journal.data() ? "journal" : "",
          utc_text(each.time_ms) + "  " +
              harmless(each.event +
                       (each.effects.empty() ? "" : fmt::format("; effects: {}", fmt::join(each.effects, ", ")))));
}

} // namespace signet::cli
