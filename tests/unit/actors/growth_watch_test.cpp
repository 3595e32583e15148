#include "actors/admin/growth_watch.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_CASE(growth_leaves_out_catching_up_and_forgets_after_a_week) {
  signet::growth_watch watch;
  std::uint64_t minute = 0, size = 0;
  const auto grow = [&](int minutes, std::uint64_t each) {
    for (int i = 0; i < minutes; ++i)
      watch.poll(size += each, signet::steady_ms{60'000 * minute++});
    return watch.bytes_per_day().value_or(-1);
  };
  BOOST_TEST(grow(5, 1'000'000) == -1);
  BOOST_TEST(grow(60, 10) == 14'400);
  BOOST_TEST(grow(8 * 1'440, 0) == 0);
}
