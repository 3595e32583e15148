// The status of a bot must not blame a release for the failures of the one that it replaces.
#include "tests/unit/bots/stage.hpp"

#include <boost/test/unit_test.hpp>

namespace signet::testing::earlier_release {
namespace {

/// A bot whose only host has been given a turn and has not answered.
struct busy_bot : stage {
  busy_bot() : stage{[](const bots::turn_request& request) { return replies(request, {"done"}); }} {
    start();
    settle();
    say(0, "hello");
    BOOST_REQUIRE(hosts.size() == 1U);
    first_host = hosts.begin()->first;
  }

  void deploy_next_release() {
    manifest.version = "2";
    deploy();
    feed(bot_changed{});
  }

  void end_host(std::uint64_t id, bool has_begun) {
    BOOST_REQUIRE(hosts.erase(id) == 1U);
    feed(bot_host_ended{id, "exit code 1", has_begun});
  }

  bool reports_failed_process() const { return core->picture().process_failed; }

  std::uint64_t first_host = 0;
};

} // namespace

BOOST_AUTO_TEST_SUITE(earlier_release_failures)

BOOST_AUTO_TEST_CASE(a_replaced_process_that_ends_is_no_failure_of_the_new_release) {
  for (const bool has_begun : {false, true}) {
    busy_bot bot;
    bot.deploy_next_release();
    bot.end_host(bot.first_host, has_begun);
    BOOST_TEST(bot.core->picture().last_failure == "exit code 1");
    BOOST_TEST(!bot.reports_failed_process());
    BOOST_TEST(bot.core->picture().nodes.front().failure.empty());
    bot.advance(60'000);
    BOOST_TEST(bot.texts(0).size() == 1U);
  }
}

BOOST_AUTO_TEST_CASE(a_process_of_the_new_release_that_ends_is_reported) {
  busy_bot bot;
  bot.deploy_next_release();
  bot.end_host(bot.hosts.rbegin()->first, false);
  BOOST_TEST(bot.reports_failed_process());
}

BOOST_AUTO_TEST_CASE(a_release_that_was_deployed_under_another_leader_starts_without_failures) {
  busy_bot bot;
  bot.end_host(bot.first_host, false);
  BOOST_TEST(bot.reports_failed_process());
  bot.lead(false);
  bot.deploy_next_release();
  bot.lead(true);
  bot.settle();
  BOOST_TEST(!bot.reports_failed_process());
  BOOST_TEST(bot.texts(0).size() == 1U); // without a delay
}

BOOST_AUTO_TEST_CASE(a_refused_entry_is_no_failure_of_the_process) {
  busy_bot bot;
  bot.must_apply(bot_started_entry(bot.bot())); // a newer epoch
  bot.settle();
  BOOST_TEST(bot.core->picture().phase == "displaced");
  BOOST_TEST(!bot.reports_failed_process());
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::testing::earlier_release
