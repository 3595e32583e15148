#include "tools/cli/bots/pinned_invocations.hpp"

#include "actors/admin/shared_step_names.hpp"

#include <algorithm>
#include <iostream>

namespace signet::cli::of_bots {

move_outcome move_pinned(const bot_flags& flags, admin::bots::move_request request) {
  move_outcome out;
  do {
    const auto said = ask_until_loaded(flags, admin::bots::move, request);
    if (!said) {
      out.failure = said.error();
      return out;
    }
    out.moved += said->moved;
    out.refused.insert(out.refused.end(), said->refused.begin(), said->refused.end());
    request.index = out.release = said->release;
    request.after = said->after.value_or("");
  } while (!request.after.empty());
  return out;
}

void report_refused_moves(const move_outcome& outcome) {
  for (const auto& each : outcome.refused)
    std::cerr << "signet: " << harmless(each.actor) << " was not moved: " << harmless(each.reason) << "\n";
  const auto shares_names = [](const auto& each) { return each.reason.ends_with(unproven_step_order); };
  if (std::ranges::any_of(outcome.refused, shares_names))
    std::cerr << "signet: where steps share a name, " << advice_for_shared_names << "\n";
  if (!std::ranges::all_of(outcome.refused, shares_names))
    std::cerr << "signet: to move these invocations, " << admin::bots::advice_for_mismatch << "\n";
}

void print_moved(const move_outcome& outcome) {
  std::cout << "invocations moved to release " << outcome.release << ": " << outcome.moved << "\n";
}

nlohmann::json json_of_move(const move_outcome& outcome) {
  nlohmann::json out{{"moved", outcome.moved}, {"release", outcome.release}};
  for (const auto& each : outcome.refused)
    out["refused"].push_back({{"actor", each.actor}, {"reason", each.reason}});
  return out;
}

result<std::vector<admin::bots::release_entry>> find_other_pins(const bot_flags& flags) {
  return ask(flags, admin::bots::releases).transform([](std::vector<admin::bots::release_entry> releases) {
    std::erase_if(releases, [](const auto& each) { return each.runs || each.pinned == 0; });
    return releases;
  });
}

void print_staying(const bot_flags& flags, const admin::bots::release_entry& release) {
  std::cout << "  pinned invocations that stay on release " << release.release << ": " << release.pinned << "\n";
  for (const auto& actor : release.pinned_actors)
    std::cout << "    " << harmless(readable_key(actor)) << "\n";
  if (release.pinned > release.pinned_actors.size())
    std::cout << "    and " << release.pinned - release.pinned_actors.size() << " more; see: signet invocation list "
              << flags.bot << "\n";
  std::cout << "  to move them:  signet bot move " << flags.bot << " --all --from " << release.release << "\n";
}

} // namespace signet::cli::of_bots
