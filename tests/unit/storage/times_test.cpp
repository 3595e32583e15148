#include "storage/log/times.hpp"

#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>

namespace signet::storage {
namespace {
using testing::view_world;

bytes something() {
  security_event what;
  what.what.kind = "login_failed";
  return security_events_entry({&what, 1});
}
} // namespace

BOOST_AUTO_TEST_SUITE(times_of_the_log)

BOOST_AUTO_TEST_CASE(the_log_knows_the_times_that_its_entries_say) {
  view_world w;
  const auto knows = [&](std::uint64_t after, std::uint64_t until) {
    return knows_time(w.txn(), wall_ms{after}, wall_ms{until});
  };
  BOOST_TEST(!knows(0, ~std::uint64_t{0}));
  for (std::uint64_t time = 1'000; time <= 5'000; time += 100) {
    w.apply_at(something(), wall_ms{time});
    w.pass(); // has no time
  }
  for (int i = 0; i < 5; ++i)
    w.apply_at(something(), wall_ms{9'000});
  w.pass();
  BOOST_TEST(knows(0, 1'000));
  BOOST_TEST(!knows(0, 999));
  BOOST_TEST(knows(1'000, 1'100));
  BOOST_TEST(!knows(1'000, 1'099));
  BOOST_TEST(knows(2'050, 2'150));
  BOOST_TEST(!knows(5'000, 8'999));
  BOOST_TEST(knows(5'000, 9'000));
  BOOST_TEST(!knows(9'000, 20'000));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::storage
