// Stores that are larger than the map that a command would take by itself.
#include "storage/upkeep/verify.hpp"
#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace signet::storage;

BOOST_AUTO_TEST_CASE(readers_take_the_map_of_the_writer_and_verify_one_that_fits) {
  testing::view_world world;
  world.found();
  auto alice = world.join();
  for (int i = 0; i < 20; ++i)
    world.apply(batch_entry(world.batch(alice, alice.id(), 1, std::string(100'000, 'x')).serialised));
  world.close();
  const auto room = environment::open({.directory = world.directory(), .map_bytes = 1 << 20, .read_only = true}, all_tables()).value()->measure();
  BOOST_TEST(room.map_bytes > 4 * room.map_used_bytes);
  verify_options small;
  small.map_bytes = 1 << 20;
  BOOST_TEST(name(verify_here(world.directory(), small).value().level) == "clean");
}
