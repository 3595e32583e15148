#include "tools/cli/bots/bot_start_check.hpp"

#include "actors/bots/sandbox/limits.hpp"

#include <chrono>
#include <iostream>
#include <thread>

namespace signet::cli::of_bots {
namespace {

struct leader_report {
  admin::runner_activity activity;
  admin::runner_details details;
  bool is_copy;
};

std::optional<leader_report> find_leader_report(const admin::bots::description& bot) {
  if (bot.here && bot.here->phase == "working")
    return leader_report{bot.here->activity, bot.here->details, false};
  if (bot.here && bot.here->cluster)
    return leader_report{bot.here->cluster->activity, bot.here->cluster->details, true};
  return std::nullopt;
}

bool is_leader(const bot_flags& flags) {
  const auto picture = ask_status(flags.data);
  return picture && picture->replica.values.leads_surely;
}

} // namespace

bool has_process_failed(const admin::bots::description& bot) {
  const auto report = find_leader_report(bot);
  if (!report)
    return false;
  // A node of release 0.3.0 lacks the field, and signals the same by reporting one text in both places.
  const auto& details = report->details;
  return details.process_failed.value_or(!details.last_failure.empty() &&
                                         report->activity.last_cause == details.last_failure);
}

start_check check_start(const bot_flags& flags, std::uint64_t release) {
  constexpr std::chrono::milliseconds interval{100};
  constexpr int polls_max = (bot_start_limit + std::chrono::seconds{10}) / interval; // it also has to be unpacked
  constexpr int polls_without_report_max = 50;
  constexpr int polls_before_failure = 5;
  // A program that ends at once is ready for a moment at every start. A copy shows that moment until it is replaced.
  constexpr int ready_polls_on_leader = 4, ready_polls_on_follower = 8;
  int ready_polls = 0, polls_without_report = 0;
  for (int polls = 0; polls < polls_max; ++polls, std::this_thread::sleep_for(interval)) {
    const auto bot = ask(flags, admin::bots::show);
    if (!bot && bot.error().code != ec::not_found) // a follower may not have applied the first release yet
      return {};
    const auto report = bot ? find_leader_report(*bot) : std::nullopt;
    if (!report && !is_leader(flags) && ++polls_without_report == polls_without_report_max)
      return {};
    if (!report || report->details.release != release)
      continue;
    ready_polls = report->activity.host == "ready" ? ready_polls + 1 : 0;
    if (ready_polls >= (report->is_copy ? ready_polls_on_follower : ready_polls_on_leader))
      return {.is_checked = true};
    if (ready_polls == 0 && polls > polls_before_failure && has_process_failed(*bot))
      return {true, harmless(report->details.last_failure)};
  }
  return {true, "it has not started yet; see signet bot stats " + flags.bot};
}

void print_start_problem(const bot_flags& flags, const start_check& check) {
  if (!check.is_checked)
    std::cout << "  its start was not checked, because this node has no report from the leader; see: signet bot tail "
              << flags.bot << "\n";
  if (!check.trouble.empty())
    std::cout << paint(colour::red, "  this release is not working: ") << check.trouble << "\n";
}

} // namespace signet::cli::of_bots
