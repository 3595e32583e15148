#include "tests/support/replicator_world.hpp"

#include <boost/test/unit_test.hpp>

namespace signet::storage {

using namespace testing;

BOOST_AUTO_TEST_SUITE(clocks_of_a_cluster)

BOOST_AUTO_TEST_CASE(every_node_hears_by_which_time_the_others_go_and_what_their_machines_say) {
  constexpr std::uint64_t hour = 3'600'000;
  replicator_world w(1);
  w.wait_for_leader();
  w.run(2'000);
  w.nodes.at("b").running->machine_shows(wall_ms{value(world_noon) + w.now + hour});
  w.run(3'000);
  const auto ahead = [&](wall_ms time) {
    return (static_cast<double>(value(time)) - static_cast<double>(value(world_noon) + w.now)) / 1'000;
  };
  const auto heard = w.nodes.at("a").running->clocks(steady_ms{w.now});
  BOOST_TEST(heard.all == 3U);
  BOOST_REQUIRE_EQUAL(heard.others.size(), 2U);
  for (const auto& each : heard.others) {
    BOOST_TEST(std::abs(ahead(each.judged)) < 1, each.node);
    BOOST_TEST(std::abs(ahead(each.machine) - (each.node == "b" ? 3'600 : 0)) < 5, each.node);
  }
  w.cut("a");
  w.run(11'000);
  const auto alone = w.nodes.at("a").running->clocks(steady_ms{w.now});
  BOOST_TEST(alone.all == 3U); // they are not gone, and may say something else
  BOOST_TEST(alone.others.empty());
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::storage
