// Stores that are larger than the map that a command would take by itself.
#include "storage/verification/verify.hpp"
#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace signet::storage;

BOOST_AUTO_TEST_CASE(verify_takes_a_map_that_fits) {
  testing::view_world world;
  world.found();
  auto alice = world.join();
  for (int i = 0; i < 20; ++i)
    world.apply(batch_entry(world.batch(alice, alice.id(), 1, std::string(100'000, 'x')).serialised));
  world.close();
  verify_options small;
  small.map_bytes = 1 << 20;
  BOOST_TEST(name(verify_here(world.directory(), small).value().level) == "clean");
}
