#include "actors/bots/http/fair_queue.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(fair_queue)

using queue = signet::fair_queue<int>;

/// Queues the requests 0 to `count` - 1, and returns how many requests start.
std::size_t offer(queue& requests, const std::string& host, int count) {
  for (int number = 0; number < count; ++number)
    requests.push(host, number);
  std::size_t started = 0;
  for (auto next = requests.start_next(); !next.empty(); next = requests.start_next())
    started += next.size();
  return started;
}

BOOST_AUTO_TEST_CASE(a_host_at_its_limit_delays_only_its_own_requests) {
  queue requests;
  BOOST_TEST(offer(requests, "slow", 256) == 64U);
  BOOST_TEST(offer(requests, "quick", 10) == 10U);
  requests.finish("quick");
  BOOST_TEST(requests.start_next().empty());
  requests.finish("slow");
  BOOST_TEST(requests.start_next() == std::vector{64});
}

BOOST_AUTO_TEST_CASE(many_slow_hosts_leave_every_other_host_its_share) {
  queue requests;
  for (const auto* host : {"a", "b", "c", "d"})
    BOOST_TEST(offer(requests, host, 100) == 64U);
  BOOST_TEST(offer(requests, "e", 100) == 16U);
}

BOOST_AUTO_TEST_SUITE_END()
