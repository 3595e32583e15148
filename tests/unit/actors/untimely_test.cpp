#include "actors/session/untimely.hpp"

#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>

namespace signet {
namespace {
namespace table = storage::table;

constexpr std::uint64_t noon = 1'800'000'000'000, hour = 3'600'000;

struct world : testing::view_world {
  untimely_sessions looking;

  void opened(std::uint8_t who, std::uint64_t time) {
    permalink identity;
    identity.raw.fill(who);
    storage::put<table::sessions>(txn(), {identity, "phone"}, {{}, who, wall_ms{time}, wall_ms{time + 12 * hour}});
  }
  void log_says(std::uint64_t time) {
    bytes row;
    storage::applied_row{log_index{1}, {}, wall_ms{time}}.encode(row);
    storage::put<table::state>(txn(), {"applied"}, {row});
  }
  std::vector<std::uint64_t> find(std::uint64_t now) {
    std::vector<std::uint64_t> out;
    for (const auto& each : looking.find(txn(), wall_ms{now}))
      out.push_back(each.epoch);
    return out;
  }
};
using epochs = std::vector<std::uint64_t>;
} // namespace

BOOST_FIXTURE_TEST_SUITE(sessions_of_a_time_that_has_not_come, world)

BOOST_AUTO_TEST_CASE(they_have_ended_as_soon_as_the_log_has_found_back) {
  opened(1, noon);
  opened(2, noon + hour);
  log_says(noon + hour);
  BOOST_TEST((find(noon) == epochs{})); // the log says that it is so late
  log_says(noon + 1);
  BOOST_TEST((find(noon + 1) == epochs{2}));
  BOOST_TEST((find(noon + 2) == epochs{})); // they have been found once
  opened(3, noon + 30'000);                 // another node's clock is a little ahead
  log_says(noon + 30'000);
  BOOST_TEST((find(noon + 30'000) == epochs{}));
  log_says(noon + 5);
  BOOST_TEST((find(noon + 5) == epochs{}));
}

BOOST_AUTO_TEST_CASE(many_are_found_bit_by_bit) {
  for (std::uint64_t i = 0; i < 600; ++i)
    storage::put<table::sessions>(txn(), {{}, "phone " + std::to_string(i)},
                                  {{}, i, wall_ms{noon + hour}, wall_ms{noon + 2 * hour}});
  log_says(noon);
  std::size_t all = 0, most = 0;
  for (int i = 0; i < 5; ++i) {
    const auto some = find(noon).size();
    all += some;
    most = std::max(most, some);
  }
  BOOST_TEST(all == 600U);
  BOOST_TEST(most < 300U);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet
