// Members whose disk or map is full: they stay members, and the leader refuses in time what a majority could not keep.

#include "tests/support/replicator_world.hpp"

namespace signet::storage {
namespace {

using namespace testing;

constexpr std::uint64_t gib = 1ULL << 30;

/// A world in which a test says how much room each node has.
struct roomy_world : replicator_world {
  explicit roomy_world(std::uint64_t seed, std::vector<std::string> founders = {"a", "b", "c"})
      : replicator_world{seed, std::move(founders)} {
    for (auto& [name, node] : nodes) {
      kill(name);
      node.options.store.measure = [this, n = name] {
        return space{gib, 0, 100 * gib, free.contains(n) ? free[n] : 50 * gib};
      };
      start(name);
    }
    wait_for_leader();
    run(1'500); // everybody has told how it is
  }
  std::map<std::string, std::uint64_t> free;

  /// What the client of `name` is told of a note.
  ec told(const std::string& name, std::uint64_t number, std::uint64_t ms_max = 10'000) {
    if (auto taken = propose(name, number, true); !taken)
      return taken.error().code;
    BOOST_REQUIRE(run_until([&] { return answer_of(number) != nullptr; }, ms_max));
    const auto& outcome = answer_of(number)->outcome;
    return outcome ? outcome->code : outcome.error().code;
  }
  peer::room room(const std::string& name) { return member(name)->room; }
};

BOOST_AUTO_TEST_SUITE(room_of_members)

BOOST_AUTO_TEST_CASE(a_follower_whose_map_is_full_stays_a_member_and_catches_up_when_it_has_room) {
  replicator_world w(6);
  auto leader = w.wait_for_leader();
  auto small = w.another(leader);
  w.kill(small);
  auto& options = w.nodes.at(small).options.store;
  options.map_bytes = 4 << 20;
  options.measure = nullptr; // what LMDB says
  w.start(small);
  w.run(1'500);
  std::uint64_t number = 0;
  // 12 MiB, three times as much as it can hold.
  for (; number < 400; ++number) {
    leader = w.wait_for_leader();
    BOOST_REQUIRE(w.propose(leader, number, true, 30'000).has_value());
    w.run(5);
  }
  w.run(2'000);
  BOOST_TEST((w.member(small)->room == peer::room::full));
  const auto held = w.nodes.at(small).running->picture();
  BOOST_TEST(value(held.last) > 20U);
  BOOST_TEST(value(held.last) < 300U);

  // It comes back as it was, and votes. With one of the others gone its vote makes a leader, who says why nothing can
  // be written.
  w.kill(small);
  w.start(small);
  w.run(1'500);
  BOOST_TEST((w.nodes.at(small).running->picture().last == held.last));
  leader = w.wait_for_leader();
  w.kill(leader);
  const auto next = w.another(small);
  BOOST_REQUIRE(w.run_until([&] { return w.nodes.at(next).running->picture().role == raft::role::leader; }, 20'000));
  w.run(100);
  BOOST_TEST((w.nodes.at(small).running->consensus().leader() == w.nodes.at(next).running->picture().self));
  const auto refused = w.propose(next, number, true);
  BOOST_REQUIRE(!refused);
  BOOST_TEST((refused.error().code == ec::disk_full));
  BOOST_TEST(refused.error().context.find("node " + small + " is full") != std::string::npos, refused.error().context);
  w.start(leader);
  w.run(1'500);

  w.kill(small);
  options.map_bytes = gib;
  w.start(small);
  BOOST_TEST(w.run_until([&] { return w.notes(small).size() == number; }, 30'000));
  w.run(2'000);
  w.check_agreement();
}

BOOST_AUTO_TEST_CASE(the_leader_refuses_by_name_before_a_majority_is_full) {
  roomy_world w(7);
  auto leader = w.wait_for_leader();
  std::vector<std::string> others;
  for (auto& [name, node] : w.nodes)
    if (name != leader)
      others.push_back(name);
  BOOST_TEST((w.told(leader, 1) == ec::ok));
  w.free[others[0]] = 4 * gib; // below 5 %: one of three
  w.run(1'500);
  BOOST_TEST((w.room(others[0]) == peer::room::low));
  BOOST_TEST((w.told(leader, 2) == ec::ok));
  w.free[others[1]] = 4 * gib;
  w.run(1'500);
  auto refused = w.propose(leader, 3, true);
  BOOST_REQUIRE(!refused);
  BOOST_TEST((refused.error().code == ec::disk_full));
  for (const auto& each : others)
    BOOST_TEST(refused.error().context.find("node " + each) != std::string::npos, refused.error().context);
  BOOST_TEST((w.told(others[0], 4) == ec::disk_full));
  // What makes room or is small goes on.
  const auto small = w.nodes.at(leader).running->propose({share(note(5)), true, true}, steady_ms{w.now});
  BOOST_REQUIRE(small.has_value());
  w.nodes.at(leader).asked[*small] = 5;
  w.run(500);
  BOOST_REQUIRE(w.answer_of(5) != nullptr);
  BOOST_TEST(w.answer_of(5)->outcome.has_value());
  w.free.clear();
  w.run(1'500);
  BOOST_TEST((w.told(others[0], 6) == ec::ok));
}

BOOST_AUTO_TEST_CASE(a_leader_without_room_hands_over_and_nobody_is_refused) {
  for (const auto left : {4 * gib, std::uint64_t{0}}) {
    roomy_world w(8);
    auto leader = w.wait_for_leader();
    w.free[leader] = left;
    w.run(3'000);
    auto next = w.wait_for_leader();
    BOOST_TEST(next != leader);
    BOOST_TEST((w.told(next, 1) == ec::ok));
    BOOST_TEST((w.told(w.another(next) == leader ? next : w.another(next), 2) == ec::ok));
    // On a node that takes no entries nothing could be answered.
    if (left == 0)
      BOOST_TEST((w.told(leader, 3) == ec::disk_full));
    w.free.clear();
    w.run(3'000);
    BOOST_TEST((w.told(leader, 4) == ec::ok));
    w.run(100);
    w.check_agreement();
  }
}

BOOST_AUTO_TEST_CASE(one_of_three_is_dead_and_one_is_low_then_messages_are_refused) {
  roomy_world w(9);
  auto leader = w.wait_for_leader();
  auto dead = w.another(leader);
  w.kill(dead);
  auto low = w.another(leader);
  w.free[low] = 4 * gib;
  w.run(1'500);
  BOOST_TEST((w.told(leader, 1) == ec::disk_full));
  w.start(dead);
  w.run(1'500);
  BOOST_TEST((w.told(leader, 2) == ec::ok));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace
} // namespace signet::storage
