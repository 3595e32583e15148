#pragma once
// A stage whose program is written with the SDK.

#include "actors/bots/history.hpp"
#include "signet/bot.hpp"
#include "signet/difference.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/level.hpp"
#include "tests/unit/bots/stage.hpp"

#include <boost/test/unit_test.hpp>

namespace signet::testing {

struct sdk_stage : stage {
  explicit sdk_stage(const bots::program& of, bot_rules rules = {}, std::uint64_t seed = 1,
                     std::uint32_t level = level_newest)
      : stage{[&of](const bots::turn_request& request) {
                return read_result(to_line(run_turn(of, bots::read_request(to_line(request))), request), request);
              },
              of.manifest(), seed, level} {
    if (level >= storage::level_served_min)
      start(rules);
  }

  void says(std::size_t who, std::string_view text, std::uint64_t then_ms = 1) {
    say(who, text);
    advance(then_ms);
  }
  /// Answers the request whose URL ends so.
  void respond(std::string_view url_end, bot_fetched::kind how = bot_fetched::kind::answered) {
    const auto found = std::ranges::find_if(
        fetches, [&](const fetch_for_bot& each) { return each.wanted.request.url.ends_with(url_end); });
    BOOST_REQUIRE(found != fetches.end());
    const auto id = found->id;
    fetches.erase(found);
    feed(bot_fetched{id, how, bots::to_answer({.body = std::string{url_end}})});
    advance(1);
  }
  /// Rows, timers, mail and invocations of all actors.
  std::size_t count_leftovers() {
    const auto txn = world.env->read();
    namespace table = storage::table;
    return txn.count(table::actor_rows::ref) + txn.count(table::bot_timers::ref) + txn.count(table::mail::ref) +
           txn.count(table::invocations::ref);
  }
  /// Runs the turns of this conversation again from the log, and counts them.
  std::size_t replay(const permalink& user) {
    std::size_t count = 0;
    visit_conversation(*world.env, bot(), user, [&](const past_turn& turn) {
      BOOST_TEST(find_difference(turn.result, program(turn.request)).value_or("") == "");
      return ++count > 0;
    });
    return count;
  }
};

} // namespace signet::testing
