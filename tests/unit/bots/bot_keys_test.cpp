#include "storage/setup/cluster_keys.hpp"
#include "tests/support/scratch_directory.hpp"

#include <boost/test/unit_test.hpp>
#include <functional>

using namespace signet;

namespace {

/// Something happens whenever somebody draws.
struct interrupted_random final : random_source {
  std::function<void()> meanwhile;
  void fill(std::span<std::uint8_t> out) override {
    if (const auto now = std::exchange(meanwhile, {}))
      now();
    system_random().fill(out);
  }
};

permalink bot_of(const root_secret& secret) {
  return first_bot_identity(derive_bot_keys(secret, "echo").value(), "echo").value().permalink();
}

} // namespace

BOOST_AUTO_TEST_SUITE(bot_keys_of_a_cluster)

BOOST_AUTO_TEST_CASE(two_processes_that_make_the_secret_at_once_have_the_same) {
  const signet::testing::scratch_directory scratch;
  const auto keys = scratch.path() / "keys";
  std::optional<root_secret> other;
  interrupted_random random;
  random.meanwhile = [&] { other = load_or_make_cluster_secret(keys, system_random()).value(); };
  const auto made = load_or_make_cluster_secret(keys, random);
  BOOST_REQUIRE(made.has_value());
  BOOST_TEST((bot_of(*made) == bot_of(*other)));
  BOOST_TEST((bot_of(load_cluster_secret(keys).value()) == bot_of(*other)));
}

BOOST_AUTO_TEST_SUITE_END()
