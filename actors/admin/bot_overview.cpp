// The overview of each bot in the status of a node.
#include "actors/admin/bots_route.hpp"
#include "actors/bots/bot_runner.hpp"
#include "storage/views/failed_invocations.hpp"
#include "storage/views/read.hpp"

#include <caf/scoped_actor.hpp>

namespace signet {
namespace {
using namespace std::chrono_literals;

constexpr auto overview_timeout = 500ms;
constexpr std::size_t users_waiting_shown_max =
    100; // whoever looks every second shall not count a long queue each time

} // namespace

std::vector<admin::bot_overview> bots_route::overview() const {
  std::vector<admin::bot_overview> out;
  {
    const auto txn = store->read();
    for (const auto& [bot, row] : storage::read_bots(txn)) {
      if (value(row.release) == 0) // it was removed
        continue;
      out.push_back({.bot = bot.hex(),
                     .name = row.name,
                     .paused = row.paused,
                     .turns = row.turns,
                     .failures = row.failures,
                     .dead_letters = row.dead_letters,
                     .failed_invocations = storage::count_failed_invocations(txn, bot),
                     .users_waiting = storage::read_users_waiting(txn, bot, {}, users_waiting_shown_max).size()});
    }
  }
  if (!supervisor)
    return out;
  // All are asked before the first is waited for: together they take no longer than the slowest.
  caf::scoped_actor self{*system};
  const auto find = [&](const admin::bot_overview& bot) {
    return self->request(supervisor, overview_timeout, supervision::find_child{bot.name});
  };
  const auto ask = [&](const bot_actor& runner) { return self->request(runner, overview_timeout, status_asked{}); };
  std::vector<decltype(find({}))> found;
  std::vector<std::pair<admin::bot_overview*, decltype(ask({}))>> asked;
  for (const auto& bot : out)
    found.push_back(find(bot));
  for (std::size_t i = 0; i < found.size(); ++i)
    found[i].receive(
        [&](const caf::actor& runner) { asked.emplace_back(&out[i], ask(caf::actor_cast<bot_actor>(runner))); },
        [](const caf::error&) {});
  for (auto& [bot, answer] : asked)
    answer.receive(
        [here = &bot->here](const std::string& text) { *here = read_json_text<admin::runner_summary>(text); },
        [](const caf::error&) {});
  return out;
}

} // namespace signet
