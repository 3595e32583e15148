#include "actors/admin/grant_rules.hpp"

#include "messages/admin/actors.hpp"
#include "messages/admin/bots.hpp"
#include "messages/admin/cluster.hpp"
#include "messages/admin/watchers.hpp"
#include "storage/backup/revocations.hpp"
#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>

namespace signet {
namespace {

struct grantee_fixture {
  testing::view_world world;
  testing::person carol{(world.found(), world.join())};
  signing_key node = signing_key::generate(system_random());

  grantee_fixture() { world.apply(level_raised_entry(level_newest)); }

  void grant(std::uint64_t step, wall_ms ends, bool may_change) {
    watch_grant what{carol.id(), ends, step, node.public_half(), {}, "shop", may_change};
    what.signature = node.sign(label::grant, grant_content(world.cluster, what));
    BOOST_REQUIRE(world.apply(watch_granted_entry(what)).code == ec::ok);
  }

  bool allows(const auto& endpoint, wall_ms at) {
    const auto body = R"({"bot":"shop","do":")" + std::string{endpoint.action} + "\"}";
    return check_grant(world.txn(), {carol.id(), std::string{endpoint.path}, body}, at).has_value();
  }
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(grant_rules_of_bots, grantee_fixture)

BOOST_AUTO_TEST_CASE(a_grant_expires_and_gives_nothing_for_the_cluster) {
  const auto ends = wall_ms{value(world.now) + 60'000};
  grant(1, ends, true);
  BOOST_TEST(allows(admin::actors::set, wall_ms{value(ends) - 1}));
  BOOST_TEST(!allows(admin::actors::set, ends));
  BOOST_TEST(!allows(admin::bots::show, ends));
  BOOST_TEST(!allows(admin::bots::hand_over, world.now));
  BOOST_TEST(!allows(admin::watchers::grant, world.now));
  BOOST_TEST(!allows(admin::cluster::show, world.now));
  BOOST_TEST(!allows(admin::invocations::make_console_link, world.now));
}

BOOST_AUTO_TEST_CASE(a_restore_does_not_bring_a_full_grant_back) {
  grant(1, wall_ms{value(world.now) + 60'000}, false);
  const auto limited = storage::export_revocations(world.txn());
  grant(2, wall_ms{value(world.now) + 60'000}, true);
  for (const auto& each : limited.all)
    if (const auto entry = storage::next_entry_for(world.txn(), each, node))
      world.apply(*entry);
  BOOST_TEST(!allows(admin::actors::set, world.now));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet
