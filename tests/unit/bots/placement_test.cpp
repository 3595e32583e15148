// On which node a turn runs, and what becomes of it when that node is lost, slow, stale or stopping.
#include "actors/bots/dispatch/rendezvous.hpp"
#include "tests/unit/bots/stage.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace signet::testing;

namespace {

using node_names = std::vector<std::string>;

bots::turn_result answer_as_told(const bots::turn_request& request) {
  if (text_of(request) == "die")
    throw dies{};
  auto out = replies(request, {text_of(request)});
  if (text_of(request) == "file" && request.outside.empty())
    out.http = {"made", {}, {std::string{bots::file_url} + "x"}};
  return out;
}

/// The runner is on node a, which its orders call "".
struct three_nodes : stage {
  explicit three_nodes(std::set<std::string> unable = {}) : stage{answer_as_told} {
    while (people.size() < 24)
      people.push_back(world.join());
    lack_interpreter = std::move(unable);
    begin();
  }
  void begin() {
    start();
    offer({"b", "c"});
    settle();
  }
  void offer(node_names others) { feed(bot_nodes{"a", std::move(others)}); }
  /// 0: there is none.
  std::uint64_t host_on(const std::string& node) const {
    const auto found = std::ranges::find(hosts, node, [](const auto& each) { return each.second.node; });
    return found == hosts.end() ? 0 : found->first;
  }
  std::string node_running(std::size_t who) const {
    for (const auto& [id, each] : hosts)
      if (std::ranges::count(each.waiting, people[who].id(), &run_bot_turn::user) > 0)
        return each.node.empty() ? "a" : each.node;
    return "none";
  }
  node_names places() {
    node_names out;
    for (std::size_t who = 0; who < people.size(); ++who) {
      say(who, "hello");
      out.push_back(node_running(who));
      settle();
    }
    return out;
  }
  std::vector<std::size_t> people_of(const std::string& node) const {
    std::vector<std::size_t> out;
    for (std::size_t who = 0; who < people.size(); ++who)
      if (node_of_actor(people[who].id(), {"a", "b", "c"}) == node)
        out.push_back(who);
    return out;
  }
  /// What this node would answer to its oldest turn.
  bot_turn_ended result_of(const std::string& node, std::string_view text) {
    const auto& order = hosts.at(host_on(node)).waiting.front();
    bot_turn_ended out{order.host, replies(reads.request_for(order), {text})};
    out.result.id = order.id;
    return out;
  }
  /// Time passes, and no host does anything.
  void wait(std::uint64_t ms) {
    now = {now.steady + ms, wall_ms{value(now.wall) + ms}};
    wake = never;
    feed(bot_tick{});
  }
  void answer_check(std::optional<std::uint64_t> held_ms) {
    BOOST_REQUIRE_EQUAL(checks.size(), 1U);
    const auto asked = std::exchange(checks, {}).front();
    feed(bot_host_checked{asked.host, asked.id, held_ms});
  }
  void expect_only(std::size_t who, const std::vector<std::string>& wanted) {
    settle();
    BOOST_TEST(texts(who) == wanted, boost::test_tools::per_element());
    BOOST_TEST(row().failures == 0U);
    BOOST_TEST(std::ranges::none_of(hosts, [](const auto& each) { return each.second.suspects; }));
  }
};

} // namespace

BOOST_AUTO_TEST_SUITE(placement)

BOOST_AUTO_TEST_CASE(actors_are_spread_and_only_those_of_a_leaving_node_move) {
  three_nodes s;
  const auto before = s.places();
  for (const auto* node : {"a", "b", "c"}) {
    BOOST_TEST(s.people_of(node).size() >= 3U);
    for (const auto who : s.people_of(node))
      BOOST_TEST(before[who] == node);
  }
  s.offer({"b"});
  const auto without = s.places();
  for (std::size_t who = 0; who < before.size(); ++who)
    BOOST_TEST((before[who] == "c" ? without[who] == "a" || without[who] == "b" : without[who] == before[who]));
  s.offer({"b", "c"});
  BOOST_TEST(s.places() == before, boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(a_lost_node_costs_no_attempt_and_its_late_result_is_dropped) {
  three_nodes s;
  const auto who = s.people_of("b").front();
  s.say(who, "one");
  const auto stale = s.result_of("b", "stale");
  s.offer({"c"});
  s.feed(bot_host_lost{s.host_on("b"), "the link is down"});
  s.expect_only(who, {"one"});
  s.offer({"b", "c"});
  s.say(who, "two");
  s.feed(stale);
  s.expect_only(who, {"one", "two"});
  BOOST_TEST(s.core->picture().hosts_lost == 0U);
}

BOOST_AUTO_TEST_CASE(a_result_for_an_earlier_runner_is_dropped_although_its_run_has_the_same_id) {
  three_nodes s;
  const auto who = s.people_of("b").front();
  s.say(who, "one");
  const auto stale = s.result_of("b", "stale");
  s.crash();
  s.order(bot_order_given::kind::pause);
  s.begin();
  s.order(bot_order_given::kind::resume);
  BOOST_REQUIRE_EQUAL(s.result_of("b", "").result.id, stale.result.id);
  s.feed(stale);
  s.expect_only(who, {"one"});
}

BOOST_AUTO_TEST_CASE(only_the_time_on_its_node_counts_against_a_remote_turn) {
  three_nodes s;
  const auto who = s.people_of("b").front();
  s.say(who, "one");
  const auto host = s.host_on("b");
  s.wait(10'000);
  s.answer_check(4'000);
  s.wait(5'999);
  BOOST_TEST((s.checks.empty() && s.hosts.contains(host)));
  s.wait(1);
  s.answer_check(10'000);
  BOOST_TEST(!s.hosts.contains(host));
  s.settle();
  BOOST_TEST(s.row().failures == 1U);
}

BOOST_AUTO_TEST_CASE(a_turn_that_its_node_does_not_confirm_runs_again_without_blame) {
  for (const bool answers : {false, true}) {
    three_nodes s;
    const auto who = s.people_of("b").front();
    s.say(who, "one");
    const auto host = s.host_on("b");
    s.wait(10'000);
    if (answers)
      s.answer_check(std::nullopt);
    else
      s.wait(bot_rules{}.check_ms);
    BOOST_TEST(!s.hosts.contains(host));
    s.expect_only(who, {"one"});
    s.advance(2'000);
    BOOST_TEST(s.host_on("b") != 0U);
  }
}

BOOST_AUTO_TEST_CASE(a_node_that_leaves_finishes_its_turns_and_gets_no_others) {
  three_nodes s;
  const auto of_b = s.people_of("b");
  s.say(of_b[0], "one");
  s.offer({"c"});
  s.say(of_b[1], "two");
  BOOST_TEST(s.node_running(of_b[0]) == "b");
  BOOST_TEST(s.node_running(of_b[1]) != "b");
  s.expect_only(of_b[0], {"one"});
  BOOST_TEST(s.ran == 2U);
  BOOST_TEST(s.host_on("b") == 0U);
}

BOOST_AUTO_TEST_CASE(a_leader_that_drains_completes_what_has_begun_and_begins_nothing) {
  three_nodes s;
  s.say(0, "file");
  s.feed(bot_drains{});
  s.say(1, "later");
  BOOST_TEST(!s.core->picture().is_idle);
  s.settle();
  BOOST_TEST(!s.core->picture().is_idle);
  s.feed(bot_fetched{s.fetches.at(0).id, bot_fetched::kind::answered, "made"});
  while (s.proposals.empty())
    BOOST_REQUIRE(s.work());
  BOOST_TEST(!s.core->picture().is_idle);
  s.expect_only(0, {"file"});
  BOOST_TEST(s.core->picture().is_idle);
  BOOST_TEST(s.texts(1).empty());
}

BOOST_AUTO_TEST_CASE(a_turn_that_uses_a_file_continues_on_the_leader) {
  three_nodes s;
  const auto who = s.people_of("b").front();
  s.say(who, "file");
  s.settle();
  s.feed(bot_fetched{s.fetches.at(0).id, bot_fetched::kind::answered, "made"});
  BOOST_TEST(s.node_running(who) == "a");
  s.expect_only(who, {"file"});
  s.say(who, "next");
  BOOST_TEST(s.node_running(who) == "b");
}

BOOST_AUTO_TEST_CASE(the_others_carry_on_if_the_leader_cannot_start_the_program) {
  three_nodes s{{""}};
  BOOST_TEST(std::ranges::all_of(s.places(), [](const auto& node) { return node == "b" || node == "c"; }));
  BOOST_TEST(s.core->picture().nodes.front().failure == "there is no interpreter");
  s.say(0, "die");
  s.advance(30'000);
  BOOST_TEST(s.dead_letters().size() == 1U); // so the ward has run on another node
}

BOOST_AUTO_TEST_CASE(a_host_holds_few_slow_turns_and_idle_hosts_take_the_rest) {
  three_nodes s;
  s.crash();
  s.unmeasured_turn_ms = bot_rules{}.unmeasured_turn_ms;
  s.begin();
  const auto of_b = s.people_of("b");
  const auto backlog = [&] {
    for (const auto who : of_b)
      s.say(who, "work");
    return s.hosts.at(s.host_on("b")).waiting.size();
  };
  BOOST_TEST(backlog() == 1U);
  BOOST_TEST(s.core->picture().running == 3U);
  s.settle();
  BOOST_TEST(backlog() == of_b.size()); // they have turned out to be quick
  s.settle();
  s.say(of_b[0], "slow");
  s.wait(100);
  s.settle();
  BOOST_TEST(backlog() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
