// A member whose store is damaged asks before it puts it aside.

#include "storage/repair/log_repair.hpp"
#include "tests/support/records_on_disk.hpp"
#include "tests/support/replicator_world.hpp"

#include <fstream>

namespace signet::storage {
namespace {

using namespace testing;

struct healing_world : replicator_world {
  using replicator_world::replicator_world;
  /// What the leader says to this node, which takes no part meanwhile.
  status ask(const std::string& node) { return nodes.at(wait_for_leader()).running->grant_leave(node, steady_ms{now}); }
  std::vector<std::string> followers() {
    std::vector<std::string> out;
    for (auto& [name, node] : nodes)
      if (name != wait_for_leader() && node.running)
        out.push_back(name);
    return out;
  }
};

BOOST_AUTO_TEST_SUITE(healing)

BOOST_AUTO_TEST_CASE(one_at_a_time_may_put_its_store_aside) {
  healing_world w(21);
  w.wait_for_leader();
  for (std::uint64_t n = 1; n <= 20; ++n)
    BOOST_REQUIRE(w.propose(w.wait_for_leader(), n, true).has_value());
  w.run(1'000);
  const auto damaged = w.followers();
  w.kill(damaged[0]);
  BOOST_TEST(w.ask(damaged[0]).has_value());
  BOOST_TEST(w.ask(damaged[0]).has_value()); // its answer was lost
  // The other one is damaged, too, and asks before the first one is back.
  const auto second = w.ask(damaged[1]);
  BOOST_REQUIRE(!second);
  BOOST_TEST(second.error().context.find("node " + damaged[0]) != std::string::npos, second.error().context);
  w.start_blank(damaged[0]);
  w.run(20);
  BOOST_TEST(!w.ask(damaged[1]));
  BOOST_REQUIRE(w.run_until([&] { return !w.changes.empty(); }, 30'000));
  BOOST_REQUIRE(w.changes.back().outcome.has_value());
  w.run(1'000);
  BOOST_TEST(w.notes(damaged[0]).size() == 20U);
  // Now they can do without it; not a minute later, as soon as the first one holds everything.
  w.kill(damaged[1]);
  BOOST_TEST(w.ask(damaged[1]).has_value());
}

BOOST_AUTO_TEST_CASE(nobody_leaves_while_the_others_could_not_do_without_it) {
  healing_world w(22);
  w.wait_for_leader();
  w.run(1'000);
  const auto others = w.followers();
  const auto leader = w.wait_for_leader();
  BOOST_TEST((w.ask(leader).error().code == ec::configuration));
  BOOST_TEST((w.ask("nobody").error().code == ec::configuration));
  BOOST_TEST((w.nodes.at(others[0]).running->grant_leave(others[1], steady_ms{w.now}).error().code == ec::not_leader));
  w.kill(others[0]);
  const auto refused = w.ask(others[1]);
  BOOST_REQUIRE(!refused);
  BOOST_TEST(refused.error().context.find(others[0] + " is not linked") != std::string::npos, refused.error().context);
  w.start(others[0]);
  w.run(1'000);
  BOOST_TEST(w.ask(others[1]).has_value());
}

BOOST_AUTO_TEST_CASE(of_two_voters_nobody_can_be_spared) {
  healing_world w(23, {"a", "b"});
  w.wait_for_leader();
  w.run(1'000);
  BOOST_TEST((w.ask(w.followers()[0]).error().code == ec::overloaded));
}

/// Changes one bit of every copy of a record in a file.
std::size_t spoil(const std::filesystem::path& file, log_index index) {
  std::fstream open{file, std::ios::binary | std::ios::in | std::ios::out};
  const std::string whole{std::istreambuf_iterator<char>{open}, {}};
  open.clear();
  const auto copies = signet::testing::find_on_disk(whole, index);
  for (const auto& each : copies) {
    const auto at = each.at + 20;
    open.seekp(static_cast<std::streamoff>(at));
    open.put(static_cast<char>(whole[at] ^ 4));
  }
  return copies.size();
}

BOOST_AUTO_TEST_CASE(damaged_log_records_come_back_from_another_node_and_only_the_right_ones) {
  healing_world w(24);
  for (std::uint64_t n = 1; n <= 30; ++n)
    BOOST_REQUIRE(w.propose(w.wait_for_leader(), n, true).has_value());
  w.run(2'000);
  const auto damaged = w.followers()[0], other = w.wait_for_leader();
  const std::vector<log_index> hit{log_index{9}, log_index{10}, log_index{20}};
  const auto last = w.nodes.at(damaged).running->picture().last;
  w.kill(damaged);
  const auto& options = w.nodes.at(damaged).options.store;
  for (const auto each : hit)
    BOOST_REQUIRE(spoil(options.directory / "data.mdb", each) > 0);

  // Whoever meets it says which one it is.
  const auto opened = replicator::open(w.nodes.at(damaged).options, steady_ms{w.now}, world_noon);
  BOOST_REQUIRE(!opened);
  BOOST_TEST((opened.error().code == ec::corrupt));
  BOOST_TEST((find_damaged_record(opened.error().context) == hit[0]), opened.error().context);
  BOOST_TEST(!find_damaged_record("table inbox, key 00000000000000000009").has_value());
  BOOST_TEST(!find_damaged_record("table log, key 0000").has_value());

  const auto from_other = [&](log_index index, log_index) -> result<bytes> {
    return *read_record(w.nodes.at(other).running->store().read(), index);
  };
  const auto wrong =
      repair_records(options, hit, [&](log_index index, log_index) { return from_other(next(index), {}); });
  BOOST_TEST((wrong.error().code == ec::bad_signature));
  BOOST_TEST((repair_records(options, {last}, from_other).error().code == ec::not_found));
  const auto done = repair_records(options, {hit[0]}, from_other); // the others are met on the way
  BOOST_REQUIRE_MESSAGE(done.has_value(), (done ? "" : render(done.error())));
  BOOST_TEST((*done == hit));
  w.start(damaged);
  w.run(2'000);
  BOOST_TEST(w.notes(damaged).size() == 30U);
  w.check_agreement();
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace
} // namespace signet::storage
