#include "actors/admin/health.hpp"

#include <boost/test/unit_test.hpp>
#include <nlohmann/json.hpp>

namespace signet {
namespace {
using nlohmann::json;

// The cases give a status as JSON, which also checks the names of its fields.
readiness readiness_of(const json& status) { return signet::readiness_of(read_json<admin::node_status>(status)); }
json problems_of(const json& status) {
  json out;
  write_json(out, signet::problems_of(read_json<admin::node_status>(status)));
  return out;
}

json healthy() {
  return {{"node", "a"},
          {"stopping", false},
          {"joining", false},
          {"listening", {"mqtt://127.0.0.1:1883"}},
          {"replica",
           {{"role", "leader"}, {"leader", "a"}, {"leads_surely", true}, {"committed_index", 5'000}, {"applied_index", 5'000},
            {"level", 4}, {"map_used_bytes", 10}, {"map_bytes", 100}, {"disk_low", false}, {"waiting_to_join", json::array()}}},
          {"cluster_members", {{{"node", "b"}, {"linked", true}, {"lag", 3}}}},
          {"seals", {{"size", 10}, {"lag_s", 2.5}}},
          {"bots", {{{"name", "echo"}, {"dead_letters", 0}, {"here", {{"phase", "working"}, {"host", "ready"}, {"last_cause", "a handler failed"}}}}}},
          {"supervision", {{"children", {{{"id", "bots"}, {"state", "running"}, {"last_reason", ""}}}}}}};
}

/// The only problem that is found when `spoil` has been at a healthy status.
template <class Spoil>
json only_problem(const Spoil& spoil) {
  auto status = healthy();
  spoil(status);
  const auto found = problems_of(status);
  BOOST_TEST_REQUIRE(found.size() == 1U, found.dump());
  return found[0];
}
bool has(const json& problem, const char* key, const std::string& words) {
  BOOST_TEST_MESSAGE(problem.dump());
  return problem[key].get<std::string>().find(words) != std::string::npos;
}
} // namespace

BOOST_AUTO_TEST_SUITE(health)

BOOST_AUTO_TEST_CASE(a_healthy_node_is_ready_and_has_no_problems) {
  BOOST_TEST(readiness_of(healthy()).text() == "ready");
  BOOST_TEST(problems_of(healthy()).empty());
}

BOOST_AUTO_TEST_CASE(who_serves_no_clients_says_why_and_what_to_do) {
  const auto text = [](const char* where, const json& value) {
    auto status = healthy();
    status[json::json_pointer(where)] = value;
    const auto now = readiness_of(status);
    BOOST_TEST(!now.ready);
    BOOST_TEST(problems_of(status).at(0)["urgent"] == true);
    BOOST_TEST(problems_of(status).at(0)["next"] == now.next);
    return now.text();
  };
  BOOST_TEST(text("/stopping", true).starts_with("not ready: stopping"));
  BOOST_TEST(text("/joining", true) == "not ready: joining; on a node of the cluster: signet cluster add a");
  BOOST_TEST(text("/replica/leads_surely", false).starts_with("not ready: leader without a leader or a majority"));
  BOOST_TEST(text("/replica/role", "removed").starts_with("not ready: removed from the cluster; stop this node"));
  BOOST_TEST(text("/replica/leader", "").find("signet cluster status") != std::string::npos);
  BOOST_TEST(text("/replica/level", 3).starts_with("not ready: the log is at cluster feature level 3"));
  BOOST_TEST(text("/replica/applied_index", 3'999).starts_with("not ready: 1001 entries behind"));
  BOOST_TEST(text("/listening", json::array()).starts_with("not ready: not listening"));
  BOOST_TEST(text("/replica", json::object()).starts_with("not ready: the replica does not answer"));
}

BOOST_AUTO_TEST_CASE(a_full_node_is_ready_only_if_no_other_voter_has_space) {
  const auto beside = [](bool voter, const char* room) {
    auto status = healthy();
    status.erase("cluster_members");  // /readyz does not gather it
    status["replica"]["room"] = "full";
    status["replica"]["members"] = json::array({json{{"node", "b"}, {"voter", voter}, {"linked", true}, {"room", room}}});
    return readiness_of(status);
  };
  BOOST_TEST(beside(true, "fine").reason == "the disk is full");
  BOOST_TEST(beside(true, "full").ready);
  BOOST_TEST(beside(false, "fine").ready);
}

BOOST_AUTO_TEST_CASE(when_no_further_voter_may_fail_it_says_so) {
  const auto member = [](const char* node, bool voter, bool alive) { return json{{"node", node}, {"voter", voter}, {"alive", alive}}; };
  const auto found = only_problem([&](json& s) {
    s["replica"]["members"] = {member("a", true, true), member("b", true, false), member("c", true, true), member("d", false, true)};
  });
  BOOST_TEST(found["urgent"] == true);
  BOOST_TEST(has(found, "what", "2 of 3 voters are alive (without b)"));
  auto five = healthy();
  five["replica"]["members"] = {member("a", true, true), member("b", true, false), member("c", true, true), member("d", true, true),
                                member("e", true, true)};
  BOOST_TEST(problems_of(five).empty());
}

BOOST_AUTO_TEST_CASE(each_problem_comes_with_the_next_step) {
  BOOST_TEST(has(only_problem([](json& s) { s["replica"]["disk_low"] = true; }), "next", "free some space"));
  BOOST_TEST(has(only_problem([](json& s) { s["cluster_members"][0]["room"] = "full"; }), "what", "accepts no new entries"));
  BOOST_TEST(has(only_problem([](json& s) { s["replica"]["map_used_bytes"] = 81; }), "what", "storage.map_bytes"));
  BOOST_TEST(has(only_problem([](json& s) { s["replica"]["waiting_to_join"] = {"d"}; }), "next", "signet cluster add d"));
  BOOST_TEST(has(only_problem([](json& s) { s["cluster_members"][0]["linked"] = false; }), "what", "no link to b"));
  BOOST_TEST(has(only_problem([](json& s) { s["cluster_members"][0]["lag"] = 10'001; }), "what", "10001 entries behind"));
  BOOST_TEST(has(only_problem([](json& s) { s["seals"]["lag_s"] = 61; }), "next", "signet verify"));
  BOOST_TEST(has(only_problem([](json& s) { s["bots"][0]["dead_letters"] = 2; }), "next", "signet bot dead-letters echo"));
  BOOST_TEST(has(only_problem([](json& s) { s["bots"][0]["here"]["host"] = "none"; }), "what", "a handler failed"));
  const auto failed = only_problem([](json& s) {
    s["supervision"]["children"][0]["children"] = {{{"id", "greeter"}, {"state", "backing_off"}, {"last_reason", "lost its keys"}}};
  });
  BOOST_TEST(has(failed, "what", "bots/greeter has failed"));
  BOOST_TEST(has(failed, "what", "lost its keys"));
}

BOOST_AUTO_TEST_CASE(what_keeps_clients_out_comes_first) {
  auto status = healthy();
  status["cluster_members"][0]["linked"] = false;
  status["replica"]["disk_low"] = true;
  const auto found = problems_of(status);
  BOOST_TEST_REQUIRE(found.size() == 2U);
  BOOST_TEST(found[0]["urgent"] == true);
  BOOST_TEST(found[1]["urgent"] == false);
}

BOOST_AUTO_TEST_CASE(a_status_of_which_nothing_came_is_judged_all_the_same) {
  BOOST_TEST(problems_of(json::object()).size() == 1U);
  BOOST_TEST(problems_of(json{{"replica", nullptr}, {"bots", {{{"name", "echo"}, {"here", nullptr}}}}, {"supervision", nullptr}}).size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_clock_that_jumps_is_named_with_its_node_and_its_jump) {
  const auto clock_says = [](json clock) { return only_problem([&](json& status) { status["clock"] = std::move(clock); }); };
  const auto wide = clock_says({{"machine_ahead_s", 400 * 86'400.0}, {"since_s", 3}, {"asks", true}, {"alone", true}});
  BOOST_TEST(wide["urgent"] == true);
  BOOST_TEST(has(wide, "what", "the clock of a is 400 days ahead"));
  BOOST_TEST(has(wide, "next", "signet clock accept"));
  const auto one_of_three = clock_says({{"machine_ahead_s", -7'200.0}, {"since_s", 6}, {"asks", false}, {"alone", false}});
  BOOST_TEST(one_of_three["urgent"] == false);
  BOOST_TEST(has(one_of_three, "what", "the clock of a is 2 h behind, since a jump 6 s ago"));
  json right_again{{"machine_ahead_s", 0}, {"asks", false}, {"last_jump", {{"by_s", 600}, {"for_s", 6}, {"ended_s_ago", 20}}}};
  BOOST_TEST(has(clock_says(right_again), "what", "the clock of a was 10 min ahead for 6 s, until 20 s ago"));
  BOOST_TEST(has(clock_says({{"others", {{{"node", "b"}, {"machine_ahead_s", 3'600}}, {{"node", "c"}, {"machine_ahead_s", 0.4}}}}}), "what",
                 "the clock of b is 60 min ahead"));
  auto status = healthy();
  right_again["last_jump"]["ended_s_ago"] = 4'000;
  status["clock"] = right_again;
  BOOST_TEST(problems_of(status).empty());
}

BOOST_AUTO_TEST_CASE(a_jump_of_a_majority_of_the_clocks_is_announced_before_the_cluster_follows_it) {
  const auto with_voters = [](int voters) {
    auto status = healthy();
    for (int each = 0; each < voters; ++each)
      status["replica"]["members"].push_back({{"voter", true}, {"linked", true}, {"self", each == 0}});
    status["clock"] = {{"machine_ahead_s", 7'200.0}, {"since_s", 6}, {"asks", false}, {"alone", false},
                       {"others", {{{"node", "b"}, {"machine_ahead_s", 7'199.0}}, {{"node", "c"}, {"machine_ahead_s", 0.4}}}}};
    return problems_of(status).dump();
  };
  BOOST_TEST(with_voters(3).find("the cluster follows it once it has lasted 10 min") != std::string::npos);
  BOOST_TEST(with_voters(5).find("the node does not follow it") != std::string::npos);
}

BOOST_AUTO_TEST_SUITE_END()
} // namespace signet
