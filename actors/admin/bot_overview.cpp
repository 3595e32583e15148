// Of bot_desk: the line of each bot in the status of a node.
#include "actors/admin/bot_desk.hpp"
#include "actors/bots/bot_runner.hpp"
#include "messages/util/json_input.hpp"
#include "storage/views/read.hpp"

#include <caf/scoped_actor.hpp>
#include <nlohmann/json.hpp>

namespace signet {
namespace {
using namespace std::chrono_literals;
using nlohmann::json;

constexpr auto overview_timeout = 500ms;
constexpr std::size_t users_waiting_shown_max =
    100; // whoever looks every second shall not count a long queue each time

} // namespace

json bot_desk::overview() const {
  auto out = json::array();
  {
    const auto txn = store->read();
    for (const auto& [bot, row] : storage::read_bots(txn)) {
      if (value(row.release) == 0) // it was removed
        continue;
      out.push_back({{"bot", bot.hex()},
                     {"name", row.name},
                     {"paused", row.paused},
                     {"turns", row.turns},
                     {"failures", row.failures},
                     {"dead_letters", row.dead_letters},
                     {"users_waiting", storage::read_users_waiting(txn, bot, {}, users_waiting_shown_max).size()},
                     {"here", nullptr}});
    }
  }
  if (!supervisor)
    return out;
  // All are asked before the first is waited for: together they take no longer than the slowest.
  caf::scoped_actor self{*system};
  const auto find = [&](const json& bot) {
    return self->request(supervisor, overview_timeout, supervision::find_child{bot["name"].get<std::string>()});
  };
  const auto ask = [&](const bot_actor& runner) { return self->request(runner, overview_timeout, status_asked{}); };
  std::vector<decltype(find(out))> found;
  std::vector<std::pair<json*, decltype(ask({}))>> asked;
  for (const auto& bot : out)
    found.push_back(find(bot));
  for (std::size_t i = 0; i < found.size(); ++i)
    found[i].receive(
        [&](const caf::actor& runner) { asked.emplace_back(&out[i], ask(caf::actor_cast<bot_actor>(runner))); },
        [](const caf::error&) {});
  for (auto& [bot, answer] : asked)
    answer.receive(
        [here = &(*bot)["here"]](const std::string& text) {
          const auto said = parse_json(text);
          for (const char* key : {"phase", "host", "running", "backing_off", "hosts_lost", "last_cause", "in_outage",
                                  "never_rests", "calls", "conversations"})
            if (said.contains(key))
              (*here)[key] = said[key];
        },
        [](const caf::error&) {});
  return out;
}

} // namespace signet
