#include "actors/bots/process/core_wait_meter.hpp"
#include "actors/bots/process/start_timer.hpp"
#include "actors/bots/sandbox/bot_user.hpp"
#include "actors/bots/sandbox/limits.hpp"

#include <boost/test/unit_test.hpp>
#include <set>

using namespace signet;
using namespace std::chrono_literals;

namespace {

id_assignments machine_with_ids(const std::string& map) {
  return {.user_map = map, .group_map = map, .subordinate_ids = "", .has_account = [](std::uint32_t) { return false; }};
}
id_assignments whole_machine() { return machine_with_ids("         0          0 4294967295\n"); }
id_assignments rootless_container() { return machine_with_ids("0 1000 1\n1 100000 65536\n"); }

} // namespace

BOOST_AUTO_TEST_SUITE(sandbox)

BOOST_AUTO_TEST_CASE(bots_have_different_users_outside_the_ranges_of_systemd) {
  constexpr std::uint32_t last_id_of_containers = 1'879'048'191, first_foreign_id = 2'147'352'576;
  std::set<std::uint32_t> users;
  for (int number = 0; number < 1'000; ++number)
    users.insert(choose_bot_user("bot" + std::to_string(number), whole_machine()).value());
  BOOST_TEST(users.size() == 1'000U);
  BOOST_TEST(*users.begin() > last_id_of_containers);
  BOOST_TEST(*users.rbegin() < first_foreign_id);
}

BOOST_AUTO_TEST_CASE(ids_that_the_machine_has_assigned_are_skipped) {
  auto machine = whole_machine();
  const auto usual = choose_bot_user("shop", machine).value();
  machine.has_account = [&](std::uint32_t id) { return id == usual; };
  BOOST_TEST(choose_bot_user("shop", machine).value() == usual + 1);
  machine.subordinate_ids = "# a comment\n\nci:100000:65536\r\nbuild user:" + std::to_string(usual + 1) + ":10";
  BOOST_TEST(choose_bot_user("shop", machine).value() == usual + 11);
  machine.subordinate_ids = "root:1000000:4000000000\n";
  BOOST_TEST(bot_ids_of_16_bits.contains(choose_bot_user("shop", machine).value()));
}

BOOST_AUTO_TEST_CASE(a_container_gets_ids_that_it_maps) {
  BOOST_TEST(bot_ids_of_16_bits.contains(choose_bot_user("shop", rootless_container()).value()));
  auto without_groups = whole_machine();
  without_groups.group_map = rootless_container().group_map;
  BOOST_TEST(bot_ids_of_16_bits.contains(choose_bot_user("shop", without_groups).value()));
}

BOOST_AUTO_TEST_CASE(without_a_free_id_the_error_names_the_ranges) {
  const auto chosen = choose_bot_user("shop", machine_with_ids("0 1000 1\n"));
  BOOST_REQUIRE(!chosen);
  BOOST_TEST(chosen.error().context.find("2013265920 to 2080374783 or 60706 to 61183") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(the_errors_of_runtimes_are_traced_to_their_limit) {
  const auto names = [](std::string_view text, std::string_view limit) {
    return explain_limit(text, 300).find(limit) != std::string::npos;
  };
  BOOST_TEST(names("Error: EMFILE: too many open files, open 'a.js'", "open files"));
  BOOST_TEST(names("java.lang.OutOfMemoryError: unable to create native thread", "1024 threads"));
  BOOST_TEST(names("std::bad_alloc: std::bad_alloc", "memory limit of 300 MiB"));
  BOOST_TEST(explain_limit("KeyError", 300).empty());
  BOOST_TEST(explain_limit("", 300).empty());
}

BOOST_AUTO_TEST_CASE(waiting_for_a_core_extends_the_start_limit_up_to_tenfold) {
  const auto seconds_until_expiry = [](std::chrono::milliseconds starved_each_second) {
    start_timer::clock::time_point now;
    start_timer timer{now, 60s};
    int seconds = 0;
    for (; !timer.has_expired(); ++seconds)
      BOOST_REQUIRE((timer.advance(now += 1s, starved_each_second) == 1s));
    return seconds;
  };
  BOOST_TEST(seconds_until_expiry(0ms) == 60);
  BOOST_TEST(seconds_until_expiry(500ms) == 120);
  BOOST_TEST(seconds_until_expiry(5s) == 600);
}

BOOST_AUTO_TEST_CASE(a_wait_for_a_core_counts_while_it_lasts_and_only_once) {
  core_wait_meter meter;
  core_wait_meter::clock::time_point now;
  const auto waited_ms = [&](bool is_runnable, std::chrono::milliseconds ran, std::chrono::milliseconds waited) {
    const std::array threads{thread_times{1, is_runnable, ran, waited}, thread_times{2, false, 1ms, 0ms}};
    return meter.advance(now += 100ms, threads).count();
  };
  BOOST_TEST(waited_ms(true, 5ms, 20ms) == 20);
  BOOST_TEST(waited_ms(true, 5ms, 20ms) == 100);
  BOOST_TEST(waited_ms(true, 5ms, 20ms) == 100);
  BOOST_TEST(waited_ms(true, 55ms, 270ms) == 50);
  BOOST_TEST(waited_ms(true, 155ms, 270ms) == 0);
  BOOST_TEST(waited_ms(false, 155ms, 270ms) == 0);
  BOOST_TEST(waited_ms(true, 155ms, 270ms) == 0); // it may have slept until now
}

BOOST_AUTO_TEST_SUITE_END()
