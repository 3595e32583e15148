#include "actors/admin/node_names.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;

BOOST_AUTO_TEST_CASE(a_mistyped_node_name_is_refused_with_the_known_names) {
  const auto checked = check_node_name("nod-1", {{"node-2", {}, {}, {}, false}}, {.members = {{.node = "node-1"}}});
  BOOST_REQUIRE(!checked);
  BOOST_TEST((checked.error().code == ec::configuration));
  BOOST_TEST(checked.error().context.starts_with("unknown node \"nod-1\"; the known nodes are node-1, node-2."));
}

BOOST_AUTO_TEST_CASE(a_node_name_is_known_from_the_node_table_or_from_the_cluster) {
  const admin::cluster::state cluster{.members = {{.node = "member"}},
                                      .waiting_to_join = {"waiting"},
                                      .orders = {{.node = "pending"}},
                                      .ended = {{.node = "removed"}}};
  for (const char* node : {"listed", "member", "waiting", "pending", "removed"})
    BOOST_TEST(check_node_name(node, {{"listed", {}, {}, {}, false}}, cluster).has_value(), node);
}
