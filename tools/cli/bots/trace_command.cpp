// signet trace
#include "tools/cli/bots/bot_asking.hpp"
#include "tools/cli/bots/invocation_output.hpp"

#include <iostream>
#include <spdlog/fmt/fmt.h>

namespace signet::cli {
namespace {

/// A whole permalink would hide the rest of the line.
std::string short_actor_name(const std::string& actor) {
  return actor.starts_with("user/") ? actor.substr(0, 13) : actor;
}

void print_trace(const admin::invocations::trace_tree& tree) {
  constexpr std::uint32_t indented_max = 30;
  const auto began = tree.rows.empty() ? 0 : tree.rows.front().time_ms;
  std::cout << "trace " << harmless(tree.trace_id) << ", started " << utc_text(began) << "\n";
  for (const auto& row : tree.rows) {
    const bool has_duration = row.kind == "turn" || row.kind == "step";
    const std::string indent(std::size_t{2} * std::min(row.depth, indented_max), ' ');
    const auto actor = (row.bot.empty() ? "" : row.bot + " ") + short_actor_name(row.actor);
    const auto what = row.kind == "turn"              ? actor + ": " + row.label
                      : has_duration || actor.empty() ? row.label
                                                      : row.label + " to " + actor;
    std::cout << fmt::format("{:>9} {:>8}  {}{}\n", "+" + elapsed_text(began, row.time_ms),
                             has_duration ? elapsed_text(0, row.duration_ms) : "", indent,
                             harmless(what + (row.outcome.empty() ? "" : "  [" + row.outcome + "]")));
    if (row.failed)
      std::cout << fmt::format("{:22}{}{}\n", "", indent, failure_text(*row.failed));
    if (row.other_trace)
      std::cout << fmt::format("{:22}{}see also: signet trace {}\n", "", indent, harmless(*row.other_trace));
  }
}

int show_trace(const of_bots::bot_flags& flags, admin::invocations::trace_search search, const common_flags& common) {
  while (!search.is_complete) {
    const auto further = of_bots::ask(flags, admin::invocations::search_trace, search);
    if (!further)
      return report(further.error(), common);
    search = static_cast<const admin::invocations::trace_search&>(*further);
  }
  return of_bots::print_answer(of_bots::ask(flags, admin::invocations::show_trace, search), common, print_trace);
}

} // namespace

void add_trace_command(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<of_bots::bot_flags>();
  auto id = std::make_shared<std::string>();
  of_bots::add_subcommand(app, *flags, call, "trace",
                          "Show the turns, calls, steps and replies that a message has caused", "signet trace LINK",
                          [flags, id, &call] { return show_trace(*flags, {*id}, call.flags); })
      ->add_option("LINK", *id, "Link of the message, as printed by signet send --json, or an OpenTelemetry trace id")
      ->required();
}

} // namespace signet::cli
