#include "tools/cli/bots/invocation_output.hpp"

#include "tools/cli/output.hpp"

#include <iostream>
#include <spdlog/fmt/fmt.h>
#include <sstream>

namespace signet::cli {
namespace {

std::string invocation_wait_text(const admin::invocations::entry& of) {
  auto parts = of.waits_for;
  if (of.record)
    parts.push_back("record " + *of.record);
  for (const auto& each : of.awaited_letters)
    parts.push_back("dead letter " + std::to_string(each.letter) + (each.bot == of.bot ? "" : " of " + each.bot));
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

void print_field(std::string_view name, const std::string& text) {
  std::cout << fmt::format("  {:<10} {}\n", name, text);
}

std::string payload_text(const admin::invocations::payload& what) {
  if (what.type.empty())
    return harmless(what.kind) + " (no contents are stored)";
  return harmless(what.kind + " " + what.type + ": " + what.text.value_or("base64url " + what.base64url.value_or("")));
}

} // namespace

bool is_finished_state(std::string_view state) {
  return state == "done" || state == "refused" || state == "cancelled" || state == "failed";
}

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
  const bool is_finished = !page.invocations.empty() && page.invocations.front().record;
  constexpr auto columns = "{:<{}}  {:<{}}  {:<9}  {:>8}  {:>7}  {}\n";
  std::cout << fmt::format(columns, "BOT", bot_width, "ACTOR", actor_width, "STATE", "AGE", "RELEASE",
                           is_finished ? "DETAILS" : "WAITS FOR");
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
  const auto age = elapsed_text(entry.since_ms, what.now_ms);
  std::cout << harmless(entry.bot + " " + entry.actor + "  " + entry.state)
            << (entry.record ? " " + age + " ago" : " for " + age) << "\n";
  print_field("started", utc_text(entry.started_ms));
  print_field("release", std::to_string(entry.release));
  if (what.current_release)
    print_field("pinned", "the bot runs release " + std::to_string(*what.current_release) +
                              ", which this invocation uses only after signet bot move");
  if (const auto wait = invocation_wait_text(entry); !wait.empty())
    print_field(entry.waits_for.empty() ? "details" : "waits for", wait);
  if (entry.last_failure) {
    print_field("attempts", std::to_string(entry.attempts));
    print_field("error", failure_text(*entry.last_failure));
    std::istringstream lines{entry.last_failure->trace};
    for (std::string line; std::getline(lines, line);)
      print_field("", "  " + harmless(line));
  }
  if (what.choices && what.choices->caller_waits)
    print_field("caller", "waits for this dead letter");
  if (what.choices && (what.choices->retry_error || what.choices->needs_force))
    print_field("retry", harmless(what.choices->retry_error.value_or(what.choices->needs_force.value_or(""))));
  if (entry.trace)
    print_field("trace", "signet trace " + harmless(*entry.trace));
  if (what.earlier_events > 0)
    print_field("journal", std::to_string(what.earlier_events) +
                               (what.journal.empty() ? " events were deleted" : " earlier events are not shown"));
  for (const auto& each : what.journal)
    print_field(
        &each == what.journal.data() ? "journal" : "",
        utc_text(each.time_ms) + "  " +
            harmless(each.event +
                     (each.effects.empty() ? "" : fmt::format("; effects: {}", fmt::join(each.effects, ", ")))));
}

void print_contents(const admin::invocations::invocation_contents& what) {
  print_field("input", what.input ? payload_text(*what.input) : "it was not found in the log");
  for (const auto& each : what.results)
    print_field(&each == what.results.data() ? "result" : "", payload_text(each));
}

} // namespace signet::cli
