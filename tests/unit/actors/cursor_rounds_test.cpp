#include "actors/replica/cursor_rounds.hpp"
#include "tests/support/replicator_world.hpp"

namespace signet {
namespace {
using storage::testing::replicator_world;

/// Three nodes with rounds each. What a node has gathered is written when somebody asks, as CURSORS does.
struct readers {
  replicator_world world{3};
  std::map<std::string, std::unique_ptr<cursor_rounds>> all;
  std::map<std::string, std::uint64_t> gathered; ///< by node: the note that it has not written yet
  std::vector<std::pair<std::string, storage::peer_request>> questions; ///< that wait for the note of their node
  std::set<std::string> silent;
  cursor_asked whose;

  readers() {
    whose.identity.raw[0] = 1;
    whose.device.raw[0] = 2;
    world.wait_for_leader();
    world.run(500);
    for (auto& [name, node] : world.nodes)
      all[name] = std::make_unique<cursor_rounds>(*node.running, world.random() >> 1);
  }
  void take(const std::string& at, storage::peer_request& what) {
    const auto asked = cursor_rounds::question(what);
    if (!asked) {
      BOOST_TEST(all.at(at)->receive(what));
      return;
    }
    BOOST_TEST((asked->identity == whose.identity && asked->device == whose.device));
    if (silent.contains(at))
      return;
    if (const auto note = gathered.find(at); note != gathered.end())
      BOOST_REQUIRE(world.propose(at, note->second, true).has_value());
    questions.emplace_back(at, std::move(what));
  }
  /// How long the round took that `at` begins.
  std::uint64_t ask(const std::string& at) {
    const auto begin = world.now;
    const auto number = all.at(at)->begin(whose, steady_ms{world.now});
    for (;;) {
      for (const auto each : all.at(at)->finished(steady_ms{world.now})) {
        BOOST_TEST(each == number);
        return world.now - begin;
      }
      BOOST_REQUIRE(world.now - begin < 5'000);
      world.run(1);
      for (auto& [name, node] : world.nodes)
        for (auto& each : std::exchange(node.requests, {}))
          take(name, each);
      std::erase_if(questions, [&](const auto& each) {
        const auto note = gathered.find(each.first);
        if (note != gathered.end() && !world.answer_of(note->second))
          return false;
        all.at(each.first)->answer(each.second);
        return true;
      });
    }
  }
};
} // namespace

BOOST_FIXTURE_TEST_SUITE(cursor_rounds_tests, readers)

BOOST_AUTO_TEST_CASE(what_every_other_node_had_gathered_is_applied_here_when_the_round_is_over) {
  std::uint64_t note = 0;
  for (const std::string at : {"a", "b", "c"}) {
    gathered.clear();
    for (const std::string other : {"a", "b", "c"})
      if (other != at)
        gathered[other] = ++note;
    BOOST_TEST(ask(at) < 200u);
    for (const auto& [other, number] : gathered)
      BOOST_TEST(world.notes(at)[number] == 1u);
    for (const auto& [other, number] : gathered)
      BOOST_TEST((world.answer_of(number)->outcome->index <= world.nodes.at(at).running->applied()));
  }
}

BOOST_AUTO_TEST_CASE(nodes_that_are_gone_are_not_asked_and_silent_ones_hold_nobody_up_for_long) {
  BOOST_TEST(ask("a") <= 20u);
  world.cut("c");
  BOOST_TEST(ask("a") <= 20u);
  silent.insert("b");
  BOOST_TEST(ask("a") == cursor_rounds::answer_ms);
}

BOOST_AUTO_TEST_CASE(questions_of_operators_are_none_of_ours) {
  BOOST_TEST(!cursor_rounds::question({"b", peer::admin_request{1, R"({"do":"status"})"}}).has_value());
  BOOST_TEST(!cursor_rounds::question({"b", peer::admin_request{1, R"({"do":"cursor","identity":7})"}}).has_value());
  BOOST_TEST(!cursor_rounds::question({"b", peer::admin_request{1, "no JSON"}}).has_value());
  BOOST_TEST(!all.at("a")->receive({"b", peer::admin_answer{1, true, "{}"}}));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet
