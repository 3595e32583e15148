#include "storage/setup/kept_keys.hpp"

#include "messages/envelope/keys.hpp"
#include "tests/support/scratch_directory.hpp"

#include <boost/test/unit_test.hpp>

namespace signet {
namespace {
namespace fs = std::filesystem;

constexpr std::array names{"node.seed", "link.seed", "sealing.seed", "cluster.seed"};

public_key key_in(const fs::path& file) {
  auto key = signing_key::load_or_make(file, system_random());
  BOOST_REQUIRE(key.has_value());
  return key->public_half();
}
} // namespace

BOOST_AUTO_TEST_SUITE(kept_keys)

BOOST_AUTO_TEST_CASE(where_the_node_key_has_been_put_back_all_keys_have) {
  testing::scratch_directory from, to;
  for (const auto* name : names)
    key_in(from.path() / name);
  const auto kept = gather_keys(from.path());
  BOOST_REQUIRE(kept.has_value());
  for (std::size_t breaks_at = names.size() - 1; breaks_at > 0; --breaks_at) {
    const auto obstacle = to.path() / names[breaks_at];
    fs::create_directory(obstacle);
    BOOST_TEST(!put_back_keys(to.path(), *kept).has_value());
    BOOST_TEST(!fs::exists(to.path() / "node.seed"), "broken off at " << names[breaks_at]);
    fs::remove(obstacle);
  }
  BOOST_TEST(put_back_keys(to.path(), *kept).has_value());
  for (const auto* name : names)
    BOOST_TEST((key_in(to.path() / name) == key_in(from.path() / name)), name);
}

BOOST_AUTO_TEST_SUITE_END()
} // namespace signet
