#include "actors/admin/reporter.hpp"

#include "actors/admin/metrics.hpp"
#include "tests/support/session_system.hpp"

#include <boost/test/unit_test.hpp>
#include <nlohmann/json.hpp>

namespace signet {
namespace {
using nlohmann::json;

json busy_node() {
  return {{"node", "a"},
          {"listening", {"mqtt://192.0.2.1:1883"}},
          {"replica", {{"role", "leader"}, {"leader", "a"}, {"leads_surely", true}, {"term", 3}, {"level", 4}}},
          {"sessions", {{"attached", 7}}},
          {"links", {{"peers", {{{"node", "b"}, {"state", "up"}, {"last_error", ""}}}}}},
          {"bots", {{{"name", "greeter"}, {"dead_letters", 2}, {"here", {{"phase", "working"}, {"host", "failed"}, {"last_cause", "signal 9"}}}}}},
          {"supervision", {{"children", {{{"id", "clients"}, {"state", "running"},
                                          {"children", {{{"id", "senders"}, {"state", "backing_off"}, {"restarts", 2}, {"last_reason", ""},
                                                         {"children", {{{"id", "sender"}, {"state", "running"}}}}}}}}}}}}};
}

/// With so many bots, the last of which fails like the first.
json with_bots(int count) {
  auto out = busy_node();
  for (int i = 1; i < count; ++i) {
    out["bots"].push_back(out["bots"][0]);
    out["bots"].back()["name"] = "greeter-" + std::to_string(i);
    if (i + 1 < count)
      out["bots"].back().update({{"dead_letters", 0}, {"here", {{"phase", "working"}, {"host", "ready"}}}});
    out["supervision"]["children"].push_back({{"id", "greeter-" + std::to_string(i)}, {"kind", "worker"}, {"state", "running"}, {"restarts", 0}});
  }
  return out;
}
bool says(const std::string& text, const std::string& words) { return text.find(words) != std::string::npos; }
} // namespace

BOOST_AUTO_TEST_SUITE(reporter_of_a_node)

BOOST_AUTO_TEST_CASE(watchers_see_numbers_names_and_words_of_this_program) {
  auto expected = busy_node();
  expected["problems"] = status_for_watchers(busy_node())["problems"];
  BOOST_TEST(status_for_watchers(busy_node()) == expected);
  BOOST_TEST(metrics_text(read_json<admin::node_status>(status_for_watchers(busy_node()))).find("signet_sessions_attached 7") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_text_that_could_name_anybody_is_withheld_wherever_it_stands) {
  constexpr const char* canary = "alice wrote hello from 192.0.2.99";
  for (const char* where : {"/supervision/children/0/children/0/last_reason", "/supervision/children/0/children/0/children/0/last_reason", "/links/peers/0/last_error",
                            "/links/peers/0/endpoint", "/links/listening", "/senders/problem", "/bots/0/bot", "/bots/0/here/last_failure",
                            "/sessions/name", "/something_new"}) {
    auto spoilt = busy_node();
    spoilt[json::json_pointer(where)] = canary;
    const auto shown = status_for_watchers(spoilt);
    BOOST_TEST(shown[json::json_pointer(where)] == withheld_text, where);
    BOOST_TEST(!says(shown.dump(), canary), where);
  }
}

BOOST_AUTO_TEST_CASE(a_part_that_is_not_known_is_withheld_with_its_names) {
  for (const char* where : {"/something_new", "/sessions/by_client", "/bots/0/users"}) {
    auto spoilt = busy_node();
    spoilt[json::json_pointer(where)] = json::object({{"alice", 7}});
    BOOST_TEST(status_for_watchers(spoilt)[json::json_pointer(where)] == withheld_text, where);
    spoilt[json::json_pointer(where)] = json::array({json::object({{"alice", 7}})});
    BOOST_TEST(!says(status_for_watchers(spoilt).dump(), "alice"), where);
  }
}

BOOST_AUTO_TEST_CASE(problems_are_told_in_full_but_for_what_is_withheld) {
  auto spoilt = busy_node();
  spoilt["supervision"]["children"][0]["children"][0]["last_reason"] = "std::runtime_error: no lane of alice";
  const auto problems = status_for_watchers(spoilt)["problems"].dump();
  BOOST_TEST(problems.find("senders has failed") != std::string::npos);
  BOOST_TEST(problems.find("bot greeter is not running: signal 9") != std::string::npos);
  BOOST_TEST(problems.find("alice") == std::string::npos);
}

BOOST_AUTO_TEST_CASE(damage_and_long_readers_are_reported_without_their_texts) {
  auto damaged = busy_node();
  damaged["damage"] = {{{"time_ms", 5}, {"what", "a row of alice"}}};
  damaged["long_readers"] = {{{"pid", 41}, {"program", "alice-tool"}, {"for_s", 12}}};
  const auto shown = status_for_watchers(damaged).dump();
  BOOST_TEST(says(shown, "the store is damaged"));
  BOOST_TEST(says(shown, "process 41"));
  BOOST_TEST(!says(shown, "alice"));
}

BOOST_AUTO_TEST_CASE(the_status_keeps_every_field_that_the_session_registry_reports) {
  testing::session_system system;
  const auto reported = system.status_of_registry();
  BOOST_TEST(to_json_text(read_json_text<admin::sessions_status>(reported)) == reported);
}

BOOST_AUTO_TEST_CASE(bots_that_fail_are_told_also_where_the_list_of_bots_is_too_long) {
  auto whole = with_bots(500);
  write_json(whole["bots"], read_json<std::vector<admin::bot_overview>>(whole["bots"]));  // with all fields, as a node sends them
  const auto picture = picture_for_watchers(whole, 165'000);
  const auto status = std::string{as_text(*picture.status)};
  BOOST_TEST(status.size() <= 165'000U);
  BOOST_TEST(!json::parse(status).contains("bots"));
  BOOST_TEST(says(status, "bot greeter-499 is not running"));
  BOOST_TEST(says(status, "parts are omitted"));
  BOOST_TEST(says(std::string{as_text(*picture.metrics)}, "signet_bot_dead_letters{bot=\"greeter-499\"} 2"));
}

BOOST_AUTO_TEST_CASE(a_picture_keeps_to_any_limit_that_a_node_may_have) {
  auto bad = with_bots(2'000);
  for (auto& bot : bad["bots"])
    bot["dead_letters"] = 1;
  for (auto whole : {busy_node(), with_bots(2'000), bad})
    for (const std::size_t bytes_max : {2'000U, 16'000U, 130'000U}) {
      whole["replica"]["disk_low"] = true;
      const auto picture = picture_for_watchers(whole, bytes_max);
      BOOST_TEST(picture.status->size() <= bytes_max);
      BOOST_TEST(picture.metrics->size() <= bytes_max);
      const auto status = json::parse(as_text(*picture.status));
      BOOST_TEST(status["node"] == "a");
      BOOST_TEST(says(status["problems"][0]["what"].get<std::string>(), "disk"));
    }
}

BOOST_AUTO_TEST_CASE(one_picture_serves_all_who_ask_within_a_second_and_a_failure_disturbs_nobody) {
  testing::deterministic_system actors;
  testing::played_clock clock;
  int taken = 0;
  bool fails = false;
  const auto reporter_here = actors.spawn(reporter, std::function<std::string()>{[&] {
                                            if (fails)
                                              throw std::runtime_error("no status");
                                            ++taken;
                                            return busy_node().dump();
                                          }},
                                          static_cast<const clock_source*>(&clock), std::size_t{100'000});
  const auto ask = [&] { return actors.ask<node_picture>(reporter_here, picture_asked{}).value(); };
  const auto first = ask();
  BOOST_TEST((ask().status == first.status));
  BOOST_TEST(taken == 1);
  clock.pass(1'000);
  BOOST_TEST((ask().status != first.status));
  BOOST_TEST(taken == 2);
  fails = true;
  clock.pass(1'000);
  BOOST_TEST(!ask().status);
  fails = false;
  clock.pass(1'000);
  BOOST_TEST((ask().status != nullptr));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet
