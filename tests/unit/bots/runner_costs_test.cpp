// The shortcuts of the runner save work and change no outcome.
#include "tests/unit/bots/sdk_stage.hpp"

using namespace signet;
using namespace signet::testing;

SIGNET_BOT(alarms) {
  // A number sets so many timers, one for each millisecond from the next second on.
  on_text([](context& c) {
    if (c.text() != "ping")
      for (int number = 0; number < std::stoi(std::string{c.text()}); ++number)
        c.remind(std::to_string(number), 1s + number * 1ms, std::to_string(number));
    c.reply(c.text());
  });
  on_timer([](context& c) { c.reply(c.text()); });
}

BOOST_AUTO_TEST_SUITE(runner_costs)

BOOST_AUTO_TEST_CASE(results_that_arrive_together_are_one_entry) {
  sdk_stage it{alarms_program()};
  it.advance(1);
  for (std::size_t who = 0; who < 3; ++who)
    it.say(who, "ping");
  const auto entries = it.entries;
  auto& [host, process] = *it.hosts.begin();
  BOOST_REQUIRE(process.waiting.size() == 3U);
  for (; process.waiting.size() > 1; process.waiting.pop_front())
    it.core->take(bot_turn_ended{host, it.program(it.reads.request_for(process.waiting.front()))}, it.now);
  it.advance(1);
  BOOST_TEST(it.row().turns == 3U);
  BOOST_TEST(it.entries == entries + 1);
}

BOOST_AUTO_TEST_CASE(messages_keep_their_places_among_many_due_timers) {
  sdk_stage it{alarms_program()};
  const auto first_due = value(it.now.wall) + 1'000;
  it.says(0, "60");
  it.order(bot_order_given::kind::pause);
  std::vector<std::string> wanted{"60"};
  for (std::uint64_t number = 0; number < 60; ++number) {
    if (number % 25 == 10) {
      it.world.now = wall_ms{first_due + number - 1}; // the entry is a millisecond later
      it.say(0, "ping", 2);
      wanted.insert(wanted.end(), 2, "ping");
    }
    wanted.push_back(std::to_string(number));
  }
  it.advance(2'000);
  it.order(bot_order_given::kind::resume);
  it.advance(1);
  BOOST_TEST(it.texts(0) == wanted, boost::test_tools::per_element());
}

BOOST_AUTO_TEST_SUITE_END()
