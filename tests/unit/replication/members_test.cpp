#include "storage/replica/founding.hpp"
#include "tests/support/replicator_world.hpp"

namespace signet::storage {
namespace {

using kind = member_order::kind;
using testing::replicator_world;

std::string text(const status& what) { return what ? "ok" : render(what.error()); }

/// Proposes notes [from, end) on a node and waits for all answers; each must be ok.
void write_notes(replicator_world& w, const std::string& node, std::uint64_t from, std::uint64_t end) {
  for (auto number = from; number < end; ++number)
    BOOST_REQUIRE(w.propose(node, number, true).has_value());
  BOOST_REQUIRE(w.run_until([&] { return w.answer_of(end - 1) != nullptr; }, 10'000));
  w.run(100);
  for (auto number = from; number < end; ++number)
    BOOST_REQUIRE_MESSAGE(w.answer_of(number) != nullptr && w.answer_of(number)->outcome.has_value(), "note " << number);
}

std::size_t voters(replicator_world& w) {
  std::size_t out = 0;
  for (const auto& each : w.nodes.at(w.leader()).running->cluster().members)
    out += each.role == raft::member_role::voter;
  return out;
}

std::size_t orders(replicator_world& w) { return w.nodes.at(w.leader()).running->cluster().orders.size(); }

} // namespace

BOOST_AUTO_TEST_SUITE(members_of_a_cluster)

BOOST_AUTO_TEST_CASE(a_blank_node_waits_and_takes_no_proposals) {
  replicator_world w(1);
  w.wait_for_leader();
  w.start_blank("d");
  w.run(500);
  BOOST_TEST(w.nodes["d"].running->joining());
  BOOST_TEST((w.propose("d", 1).error().code == ec::not_leader));
  auto picture = w.nodes[w.leader()].running->cluster();
  BOOST_TEST(picture.waiting_to_join == std::vector<std::string>{"d"}, boost::test_tools::per_element());
  BOOST_TEST(picture.members.size() == 3);
  w.kill("d");
  w.start("d");  // and it still waits after a restart
  BOOST_TEST(w.nodes["d"].running->joining());
}

BOOST_AUTO_TEST_CASE(an_added_node_holds_everything_and_does_not_vote) {
  replicator_world w(2);
  write_notes(w, w.wait_for_leader(), 1, 100);
  w.start_blank("d");
  w.run(100);
  auto done = w.order({kind::add, "d", false});
  BOOST_TEST(done.has_value(), text(done));
  w.run(2'000);
  w.check_agreement();
  auto d = w.member("d");
  BOOST_REQUIRE(d.has_value());
  BOOST_TEST((d->role == raft::member_role::standby));
  BOOST_TEST(value(d->id) > added_ids_from);
  BOOST_TEST(d->lag == 0);
  write_notes(w, "d", 100, 120);  // and takes clients
  BOOST_TEST(w.order({kind::add, "d", false}).has_value());  // saying it again is harmless
  w.kill("d");
  w.start("d");
  w.run(1'000);
  w.check_agreement();
}

BOOST_AUTO_TEST_CASE(three_voters_become_five_and_three_again_under_load) {
  replicator_world w(3);
  w.wait_for_leader();
  w.start_blank("d");
  w.start_blank("e");
  w.run(100);
  std::uint64_t number = 0;
  auto busy = [&](const member_order& what) {
    auto begun = w.nodes.at(w.wait_for_leader()).running->order(what, steady_ms{w.now});
    BOOST_REQUIRE_MESSAGE(begun.has_value(), (begun ? "" : render(begun.error())));
    auto before = w.changes.size();
    for (int i = 0; i < 3'000 && w.changes.size() == before; ++i) {
      BOOST_REQUIRE(w.propose("b", ++number, true).has_value());
      w.run(10);
    }
    BOOST_REQUIRE(w.changes.size() == before + 1);
    BOOST_TEST(w.changes.back().outcome.has_value(), text(w.changes.back().outcome));
  };
  busy({kind::add, "d", true});
  busy({kind::add, "e", false});
  busy({kind::promote, "e", false});
  BOOST_TEST(voters(w) == 5);
  for (const auto* gone : {"d", "e"}) {
    if (w.leader() == gone) {
      auto refused = w.order({kind::remove, gone, false});
      BOOST_TEST((refused.error().code == ec::configuration));
      BOOST_REQUIRE(w.nodes[gone].running->hand_over("a", steady_ms{w.now}).has_value());
      BOOST_REQUIRE(w.run_until([&] { return w.leader() == "a"; }, 5'000));
    }
    busy({kind::remove, gone, false});
    w.kill(gone);
  }
  BOOST_TEST(voters(w) == 3);
  BOOST_TEST(w.run_until([&] { return w.answers.size() == number; }, 10'000));
  for (const auto& each : w.answers)
    BOOST_TEST(each.outcome.has_value());
  w.run(500);
  w.check_agreement();
}

BOOST_AUTO_TEST_CASE(a_change_that_waits_for_a_hand_over_keeps_the_leader_from_nothing) {
  replicator_world w(16);
  auto leader = w.wait_for_leader();
  w.start_blank("d");
  w.run(100);
  auto& leading = *w.nodes[leader].running;
  w.lose = [](const std::string&, const outgoing_frame& frame) {
    const auto* said = std::get_if<peer::consensus>(&frame.what.body);
    return said != nullptr && std::holds_alternative<raft::timeout_now>(said->message);
  };
  BOOST_REQUIRE(leading.order({kind::add, "d", true}, steady_ms{w.now}).has_value());
  const auto joins = [&] { return w.member("d") && leading.cluster().change->step.starts_with("assigning it"); };
  BOOST_REQUIRE(w.run_until(joins, 1'000));
  BOOST_REQUIRE(leading.hand_over(w.another(leader), steady_ms{w.now}).has_value());  // which nobody ever hears
  BOOST_TEST(w.run_until([&] { return !w.changes.empty(); }, 5'000));
  BOOST_TEST(w.leader() == leader);
  BOOST_TEST(voters(w) == 4);
  write_notes(w, "d", 1, 10);
}

BOOST_AUTO_TEST_CASE(a_node_that_was_removed_is_told_so_and_nobody_else_is) {
  replicator_world w(14);
  auto leader = w.wait_for_leader();
  auto gone = w.another(leader);
  BOOST_REQUIRE(w.order({kind::remove, gone, false}).has_value());
  w.run(30'000);
  BOOST_REQUIRE(w.alarms.size() == 1);
  BOOST_TEST(w.alarms.front().starts_with(gone + ": "), w.alarms.front());
  BOOST_TEST(w.alarms.front().find("signet recover") != std::string::npos);
  BOOST_TEST(w.leader() == leader);
}

BOOST_AUTO_TEST_CASE(a_removed_node_knows_it_whatever_its_role_was_and_again_after_a_restart) {
  replicator_world w(20, {"a", "b", "c", "d", "e"});
  const auto former_leader = w.wait_for_leader(), down = w.another(former_leader);
  w.start_blank("standby");
  w.run(10'000);  // a leader reports removals once its clock has run for that long
  BOOST_REQUIRE(w.order({kind::add, "standby", false}).has_value());
  w.kill(down);
  const auto next = w.another(former_leader);
  BOOST_REQUIRE(w.nodes[former_leader].running->hand_over(next, steady_ms{w.now}).has_value());
  BOOST_REQUIRE(w.run_until([&] { return w.leader() == next; }, 5'000));
  const std::vector<std::string> gone{down, former_leader, "standby"};
  for (const auto& node : gone)
    BOOST_REQUIRE(w.order({kind::remove, node, false}).has_value());
  w.start(down);
  for (int round = 0; round < 2; ++round) {
    w.run(1'000);
    for (const auto& [name, node] : w.nodes) {
      const bool is_gone = std::ranges::count(gone, name) > 0;
      const auto picture = node.running->cluster();
      BOOST_TEST(picture.removed == is_gone, name);
      BOOST_TEST(picture.members.size() == (is_gone ? 0U : 3U), name);
      BOOST_TEST(node.running->knows_leader() == !is_gone, name);
    }
    w.kill(former_leader);
    w.start(former_leader);
  }
}

BOOST_AUTO_TEST_CASE(a_standby_that_is_cut_off_knows_no_leader) {
  replicator_world w(21);
  w.wait_for_leader();
  w.start_blank("d");
  w.run(100);
  BOOST_REQUIRE(w.order({kind::add, "d", false}).has_value());
  w.run(2'000);
  const auto& standby = *w.nodes["d"].running;
  BOOST_TEST(standby.knows_leader());
  w.cut("d");
  w.run(2'000);
  BOOST_TEST(!standby.knows_leader());
  BOOST_TEST(standby.cluster().leader.empty());
  w.heal();
  w.run(2'000);
  BOOST_TEST(standby.cluster().leader == w.leader());
}

BOOST_AUTO_TEST_CASE(a_pending_removal_survives_a_short_outage_and_not_a_long_one) {
  for (const bool is_long : {false, true}) {
    replicator_world w(22);
    const auto leader = w.wait_for_leader(), down = w.another(leader);
    w.run(500);
    w.kill(down);
    w.run(1'000);
    const auto mistaken = w.another(leader);
    BOOST_REQUIRE(w.nodes[leader].running->order({kind::remove, mistaken, false}, steady_ms{w.now}).has_value());
    w.run(1'000);
    BOOST_REQUIRE(orders(w) == 1);
    w.kill(leader);
    w.kill(mistaken);
    w.run(is_long ? 61'000 : 10'000);
    for (const auto& node : {leader, mistaken, down})
      w.start(node);
    w.wait_for_leader();
    w.run(5'000);
    BOOST_TEST(orders(w) == 0);
    BOOST_TEST(voters(w) == (is_long ? 3U : 2U));
  }
}

BOOST_AUTO_TEST_CASE(a_node_gets_its_vote_while_another_one_is_down_and_takes_its_place) {
  replicator_world w(15);
  auto leader = w.wait_for_leader();
  auto down = w.another(leader);
  w.kill(down);
  w.start_blank("d");
  w.run(100);
  BOOST_TEST(w.order({kind::add, "d", true}).has_value());
  BOOST_TEST(voters(w) == 4);
  BOOST_TEST(w.order({kind::remove, down, false}).has_value());
  BOOST_TEST(voters(w) == 3);
  w.run(1'000);
  w.check_agreement();
}

BOOST_AUTO_TEST_CASE(nobody_is_removed_whom_the_majority_needs) {
  replicator_world w(18);
  auto leader = w.wait_for_leader();
  w.run(500);
  auto down = w.another(leader);
  w.kill(down);
  w.run(1'000);
  auto refused = w.order({kind::remove, w.another(leader), false}, 120'000);
  BOOST_REQUIRE(!refused.has_value());
  BOOST_TEST(refused.error().context.find("bring one back first") != std::string::npos, text(refused));
  BOOST_TEST(voters(w) == 3);
  write_notes(w, leader, 1, 10);
}

BOOST_AUTO_TEST_CASE(orders_that_make_no_sense_are_refused_with_what_to_do) {
  replicator_world w(4);
  auto leader = w.wait_for_leader();
  auto follower = w.another(leader);
  BOOST_TEST((w.nodes[follower].running->order({kind::remove, leader, false}, steady_ms{w.now}).error().code == ec::not_leader));
  BOOST_TEST((w.order({kind::add, "x", false}).error().code == ec::not_found));
  BOOST_TEST((w.order({kind::promote, "x", false}).error().code == ec::not_found));
  BOOST_TEST((w.order({kind::remove, leader, false}).error().code == ec::configuration));
  BOOST_TEST(w.order({kind::remove, "x", false}).has_value());  // it is not there
  // Two voters are left, and from two to one there is no safe way.
  BOOST_TEST(w.order({kind::remove, follower, false}).has_value());
  w.kill(follower);
  auto other = w.another(leader);
  auto refused = w.order({kind::remove, other, false});
  BOOST_TEST((refused.error().code == ec::configuration), text(refused));
  BOOST_TEST(voters(w) == 2);
}

BOOST_AUTO_TEST_CASE(one_change_at_a_time) {
  replicator_world w(5);
  auto leader = w.wait_for_leader();
  w.start_blank("d");
  w.start_blank("e");
  w.run(100);
  BOOST_REQUIRE(w.nodes[leader].running->order({kind::add, "d", true}, steady_ms{w.now}).has_value());
  auto second = w.nodes[leader].running->order({kind::add, "e", true}, steady_ms{w.now});
  BOOST_TEST((second.error().code == ec::overloaded));
  BOOST_TEST(w.nodes[leader].running->cluster().change.has_value());
}

BOOST_AUTO_TEST_CASE(a_node_that_lost_its_disk_comes_back_under_another_id) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    replicator_world w(seed);
    auto leader = w.wait_for_leader();
    write_notes(w, leader, 1, 50);
    auto lost = seed % 2 == 0 ? leader : w.another(leader);
    w.kill(lost);
    write_notes(w, w.wait_for_leader(), 50, 80);
    w.start_blank(lost);
    BOOST_TEST(w.run_until([&] { return !w.changes.empty(); }, 10'000), "seed " << seed);
    BOOST_TEST(w.changes.back().outcome.has_value(), text(w.changes.back().outcome));
    BOOST_TEST((w.changes.back().order.what == kind::recover));
    w.run(500);
    w.check_agreement();
    auto back = w.member(lost);
    BOOST_REQUIRE(back.has_value());
    BOOST_TEST(value(back->id) > added_ids_from);
    BOOST_TEST((back->role == raft::member_role::voter));
    BOOST_TEST(voters(w) == 3);
    BOOST_TEST(w.notes(lost).size() == 79);
    // With its vote the cluster stands the loss of another node.
    w.kill(w.leader());
    write_notes(w, lost, 80, 90);
  }
}

BOOST_AUTO_TEST_CASE(five_nodes_that_lose_two_disks_are_five_again_in_any_order) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    replicator_world w(seed, {"a", "b", "c", "d", "e"});
    const auto first = w.wait_for_leader(), second = w.another(first);
    write_notes(w, first, 1, 20);
    w.kill(first);
    if (seed > 2)
      w.run(2'000);
    w.kill(second);
    write_notes(w, w.wait_for_leader(), 20, 40);
    w.start_blank(seed % 2 == 0 ? first : second);
    w.run(seed % 2 == 0 ? 2'000 : 10);  // the other one follows when this one is whole again, or in the middle
    w.start_blank(seed % 2 == 0 ? second : first);
    const auto whole = [&] {
      if (w.leader().empty() || voters(w) != 5)
        return false;
      return value(w.member(first)->id) > added_ids_from && value(w.member(second)->id) > added_ids_from;
    };
    BOOST_TEST(w.run_until(whole, 10'000), "seed " << seed);
    w.run(500);
    w.check_agreement();
    // Two others may go now.
    for (int i = 0; i < 2; ++i)
      for (const auto* node : {"a", "b", "c", "d", "e"})
        if (node != first && node != second && w.nodes[node].running) {
          w.kill(node);
          break;
        }
    write_notes(w, first, 40, 50);
  }
}

BOOST_AUTO_TEST_CASE(two_of_five_that_are_gone_for_good_are_removed_in_any_order) {
  replicator_world w(3, {"a", "b", "c", "d", "e"});
  const auto first = w.wait_for_leader(), second = w.another(first);
  w.run(500);
  w.kill(first);
  w.kill(second);
  w.wait_for_leader();
  for (const auto& node : {second, first}) {
    auto done = w.order({kind::remove, node, false});
    BOOST_TEST(done.has_value(), text(done));
  }
  BOOST_TEST(voters(w) == 3);
}

BOOST_AUTO_TEST_CASE(the_next_leader_goes_on_with_an_order) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    replicator_world w(seed);
    auto leader = w.wait_for_leader();
    write_notes(w, leader, 1, 30);
    w.start_blank("d");
    w.run(100);
    BOOST_REQUIRE(w.nodes[leader].running->order({kind::add, "d", true}, steady_ms{w.now}).has_value());
    BOOST_REQUIRE(w.run_until([&] { return orders(w) == 1; }, 1'000));
    w.run(5 * seed);
    w.kill(leader);
    auto next = w.wait_for_leader();
    w.start(leader);
    write_notes(w, next, 30, 40);
    w.run(3'000);
    BOOST_TEST(voters(w) == 4, "seed " << seed);
    w.run(1'000);
    w.check_agreement();
    BOOST_TEST(w.notes("d").size() == 39);
  }
}

BOOST_AUTO_TEST_CASE(a_recovery_is_finished_wherever_its_leader_dies) {
  for (std::uint64_t seed = 0; seed < 16; ++seed) {
    replicator_world w(seed);
    const auto leader = w.wait_for_leader(), lost = w.another(leader);
    write_notes(w, leader, 1, 10);
    w.kill(lost);
    w.start_blank(lost);
    BOOST_REQUIRE(w.run_until([&] { return !w.member(lost); }, 5'000));
    w.run(4 * seed);
    w.kill(leader);
    w.run(50);
    w.start(leader);
    BOOST_TEST(w.run_until([&] { return !w.leader().empty() && voters(w) == 3 && orders(w) == 0; }, 10'000), "seed " << seed);
    w.run(500);
    w.check_agreement();
    BOOST_TEST(w.notes(lost).size() == 9);
    BOOST_TEST(w.alarms.empty());
  }
}

BOOST_AUTO_TEST_CASE(an_order_waits_for_its_node_holds_up_no_other_and_can_be_taken_back) {
  replicator_world w(19);
  const auto leader = w.wait_for_leader();
  for (const auto* node : {"d", "e"}) {
    w.start_blank(node);
    w.run(200);
    BOOST_REQUIRE(w.nodes[leader].running->order({kind::add, node, true}, steady_ms{w.now}).has_value());
    w.kill(node);
    w.run(6'000);
    BOOST_TEST(text(w.changes.back().outcome).find("the change stays pending") != std::string::npos);
  }
  BOOST_TEST(orders(w) == 2);
  BOOST_TEST(w.order({kind::remove, "e", false}).has_value());
  w.start_blank("d");  // with yet another disk
  w.start("e");
  w.run(3'000);
  BOOST_TEST(orders(w) == 0);
  BOOST_TEST(voters(w) == 4);
  BOOST_TEST(!w.member("e").has_value());
}

BOOST_AUTO_TEST_CASE(a_disk_is_replaced_while_another_node_is_off_for_maintenance) {
  replicator_world w(9, {"a", "b", "c", "d", "e"});
  const auto first = w.wait_for_leader();
  w.run(500);
  w.kill(w.another(first));
  w.kill(first);
  w.run(3'000);
  w.start(first);
  const auto lost = w.another(w.wait_for_leader());
  w.kill(lost);
  w.start_blank(lost);
  BOOST_REQUIRE(w.run_until([&] { return !w.changes.empty(); }, 10'000));
  BOOST_TEST(w.changes.back().outcome.has_value(), text(w.changes.back().outcome));
  BOOST_TEST(voters(w) == 5);
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(growing_from_one)

namespace {

/// A cluster of one with notes [1, 60) and two standbys.
void prepare(replicator_world& w) {
  write_notes(w, w.wait_for_leader(), 1, 40);
  for (const auto* node : {"b", "c"}) {
    w.start_blank(node);
    w.run(100);
    auto done = w.order({kind::add, node, false});
    BOOST_REQUIRE_MESSAGE(done.has_value(), text(done));
  }
  BOOST_TEST((w.order({kind::promote, "b", false}).error().code == ec::configuration));  // not online
  write_notes(w, "b", 40, 60);
}

status grow_a(replicator_world& w) { return grow(w.nodes["a"].options.store, {"a", "b", "c"}); }

} // namespace

BOOST_AUTO_TEST_CASE(one_node_and_two_standbys_become_three_voters_and_nothing_is_lost) {
  replicator_world w(1, {"a"});
  prepare(w);
  BOOST_TEST((grow_a(w).error().code == ec::locked));  // it runs
  w.kill("a");
  BOOST_TEST((grow(w.nodes["a"].options.store, {"a", "b"}).error().code == ec::configuration));
  BOOST_TEST((grow(w.nodes["a"].options.store, {"a", "b", "x"}).error().code == ec::configuration));
  BOOST_TEST((grow(w.nodes["b"].options.store, {"a", "b", "c"}).error().code == ec::locked));
  auto grown = grow_a(w);
  BOOST_REQUIRE_MESSAGE(grown.has_value(), text(grown));
  BOOST_TEST((grow_a(w).error().code == ec::already_exists));
  w.start("a");
  w.wait_for_leader();
  BOOST_TEST(voters(w) == 3);
  write_notes(w, "c", 60, 80);
  w.check_agreement();
  BOOST_TEST(w.notes("a").size() == 79);
  w.kill("a");
  write_notes(w, "b", 80, 90);
  w.start("a");
  w.run(2'000);
  w.check_agreement();
  BOOST_TEST(w.notes("a").size() == 89);
}

BOOST_AUTO_TEST_CASE(a_cluster_that_grows_before_its_standbys_have_any_of_the_log_finds_a_leader) {
  replicator_world w(2, {"a"});
  write_notes(w, w.wait_for_leader(), 1, 10);
  w.lose = [](const std::string&, const outgoing_frame& frame) { return std::holds_alternative<peer::consensus>(frame.what.body); };
  for (const auto* node : {"b", "c"}) {
    w.start_blank(node);
    w.run(100);
    BOOST_REQUIRE(w.order({kind::add, node, false}).has_value());
  }
  w.kill("a");
  w.lose = nullptr;
  BOOST_REQUIRE(grow_a(w).has_value());
  w.start("a");
  write_notes(w, w.wait_for_leader(), 10, 20);
  w.run(1'000);
  w.check_agreement();
}

BOOST_AUTO_TEST_CASE(kills_at_any_step_of_it_lose_nothing) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    replicator_world w(seed, {"a"});
    prepare(w);
    // The last notes may not have reached the standbys when the only voter stops.
    std::uint64_t answered = 59;
    for (std::uint64_t number = 60; number < 70; ++number)
      BOOST_REQUIRE(w.propose("a", number, true).has_value());
    w.run(w.random() % 4);
    while (w.answer_of(answered + 1) != nullptr && w.answer_of(answered + 1)->outcome)
      ++answered;
    w.kill("a");
    if (w.random() % 2 == 0)
      w.kill("b");
    w.run(w.random() % 1'000);
    BOOST_REQUIRE(grow_a(w).has_value());
    w.start("a");
    for (int kills = 0; kills < 6; ++kills) {
      w.run(w.random() % 700);
      const auto* victim = kills % 3 == 0 ? "a" : kills % 3 == 1 ? "b" : "c";
      if (w.nodes[victim].running)
        w.kill(victim);
      else
        w.start(victim);
    }
    for (const auto* node : {"a", "b", "c"})
      if (!w.nodes[node].running)
        w.start(node);
    w.wait_for_leader();
    write_notes(w, "c", 100, 110);
    w.run(1'000);
    w.check_agreement();
    BOOST_TEST(voters(w) == 3, "seed " << seed);
    auto notes = w.notes("b");
    for (std::uint64_t number = 1; number <= answered; ++number)
      BOOST_TEST(notes.contains(number), "seed " << seed << ": note " << number << " was answered and is lost");
  }
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::storage
