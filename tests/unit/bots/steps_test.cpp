// The node's side of c.run. The test decides when each attempt ends, and how.
#include "handler_store.hpp"
#include "invocation_rules.hpp"
#include "tests/unit/bots/sdk_stage.hpp"

namespace signet::testing {
namespace {

using namespace std::chrono_literals;

/// Each word of a message is a group, with a step for each of its letters.
bots::dialogue run_groups(bots::context& c) {
  std::istringstream words{std::string{c.text()}};
  try {
    for (std::string word; words >> word;) {
      std::vector<bots::call_answer<>> steps;
      for (const char name : word)
        steps.push_back(c.run({&name, 1}, [name](const std::string&) { return std::string(1, name); },
                              {.timeout = 1h, .attempts = 3}));
      co_await c.timeout(c.all(steps), 2h);
      c.reply(word);
    }
  } catch (const bots::call_failed& failure) {
    c.reply(failure.what());
  }
}

const bots::program& stepping_program() {
  struct declaration final : bots::program {
    declaration() : program{"actor"} {
      on_text(run_groups);
      memory_mib(16); // four steps in each process
      attempts(1);
      on_dead_letter(skip);
    }
  };
  static const declaration declared;
  return declared;
}

struct step_stage : sdk_stage {
  using lines = std::vector<std::string>;
  using command = bot_order_given::kind;

  step_stage() : sdk_stage{stepping_program()} {
    program = [this](const bots::turn_request& request) {
      if (is_broken)
        throw dies{};
      replayed += request.journal.size();
      return turn_handlers.run(stepping_program(), bots::read_request(to_line(request)), {});
    };
  }

  /// The names of the attempts that are running.
  std::string running() {
    advance(10);
    for (const auto& order : std::exchange(steps, {}))
      start_or_stop(order);
    std::erase_if(attempts, [&](const auto& each) { return !hosts.contains(each.second.host); });
    std::string out;
    for (const auto& [name, attempt] : attempts)
      out += name;
    return out;
  }
  void start_or_stop(const run_bot_step& order) {
    if (order.request.stop) {
      stopped += std::erase_if(attempts, [&](const auto& each) { return each.second.result.id == order.request.id; });
      return;
    }
    replayed += order.request.journal.size();
    auto result = step_handlers[order.host].run(stepping_program(), bots::read_request(to_line(order.request)), {});
    if (order.request.cache.value().key == 0) { // a probe
      BOOST_REQUIRE(result.needs_journal);
      if (!is_blocked)
        feed(bot_turn_ended{order.host, std::move(result)});
      return;
    }
    BOOST_REQUIRE_EQUAL(result.mail.size(), 1U);
    started += result.rule.outage;
    attempts.emplace(started.back(), bot_turn_ended{order.host, std::move(result)});
  }
  void finish(char name, const char* error = nullptr) {
    BOOST_REQUIRE(running().find(name) != std::string::npos);
    auto ended = std::move(attempts.extract(name).mapped());
    if (error != nullptr)
      ended.result.error = error;
    feed(std::move(ended));
    advance(10);
  }
  void restart() {
    crash();
    attempts.clear();
    start();
  }

  bots::handler_store turn_handlers;
  std::map<std::uint64_t, bots::handler_store> step_handlers;
  std::multimap<char, bot_turn_ended> attempts;
  std::string started;
  std::size_t stopped = 0, replayed = 0;
  bool is_broken = false, is_blocked = false;
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(awaited_steps, step_stage)

BOOST_AUTO_TEST_CASE(a_step_starts_only_when_its_wait_is_durable) {
  settle();
  say(0, "a");
  BOOST_REQUIRE(run_one(hosts.begin()->first));
  feed(bot_tick{});
  BOOST_TEST(steps.empty());
  BOOST_TEST(running() == "a");
}

BOOST_AUTO_TEST_CASE(each_step_takes_one_commit_and_is_replayed_once) {
  std::string text;
  for (int number = 0; number < 100; ++number)
    text += "a ";
  says(0, text);
  const auto before = entries;
  for (int number = 0; number < 100; ++number)
    finish('a');
  BOOST_TEST(entries - before == 100U);
  BOOST_TEST(replayed == 101U);
  BOOST_TEST(texts(0).size() == 100U);
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(a_crash_repeats_only_the_steps_in_progress) {
  says(0, "a bc");
  finish('a');
  finish('c');
  restart();
  finish('b');
  BOOST_TEST(started == "abcb");
  BOOST_TEST(texts(0) == (lines{"a", "bc"}));
  BOOST_TEST(replay(people[0].id()) == 4U);
}

BOOST_AUTO_TEST_CASE(a_pause_records_the_steps_that_end_and_starts_no_attempt) {
  says(0, "ab");
  order(command::pause);
  finish('a');
  finish('b', "away");
  restart();
  advance(60'000);
  BOOST_TEST(running() == "");
  order(command::resume);
  finish('b');
  BOOST_TEST(started == "abb");
  BOOST_TEST(texts(0) == lines{"ab"});
}

BOOST_AUTO_TEST_CASE(no_attempt_starts_after_the_timeout_of_its_wait) {
  says(0, "ab");
  order(command::pause);
  finish('a');
  finish('b', "away");
  advance(10'000'000);
  order(command::resume);
  BOOST_TEST(running() == "");
  BOOST_TEST(started == "ab");
  BOOST_TEST(texts(0) == lines{"There was no answer in time."});
}

BOOST_AUTO_TEST_CASE(a_full_disk_delays_the_next_step_and_repeats_none) {
  says(0, "a b");
  running();
  feed(std::move(attempts.extract('a').mapped()));
  BOOST_REQUIRE(run_one(hosts.begin()->first));
  feed(bot_answered{std::exchange(proposals, {}).at(0).number, fail(ec::disk_full, "full")});
  BOOST_TEST(steps.empty());
  advance(1'000);
  finish('b');
  BOOST_TEST(started == "ab");
}

BOOST_AUTO_TEST_CASE(failed_attempts_are_counted_across_restarts) {
  says(0, "a");
  for (int attempt = 0; attempt < 3; ++attempt) {
    finish('a', "away");
    BOOST_TEST(core->picture().outages.contains("a") == (attempt < 2));
    restart();
    advance(60'000);
  }
  BOOST_TEST(texts(0) == lines{"The step \"a\" failed: away"});
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(a_step_outlasts_the_turn_timeout_a_deployment_and_a_crash_of_a_handler) {
  says(0, "a");
  manifest.version = "2";
  deploy();
  feed(bot_changed{});
  is_broken = true;
  says(1, "b", 3'500'000);
  is_broken = false;
  finish('a');
  BOOST_TEST(started == "a");
  BOOST_TEST(texts(0) == lines{"a"});
}

BOOST_AUTO_TEST_CASE(a_lost_run_frees_the_place_that_the_search_for_its_outcome_needs) {
  crash();
  start({.conversations_max = 1});
  says(0, "ab");
  finish('a');
  feed(std::move(attempts.extract('b').mapped()));
  pass(100); // until then, the outcome is not written
  feed(bot_tick{});
  while (write_one()) {
  }
  const auto host = std::ranges::find_if(hosts, [](const auto& each) { return !each.second.waiting.empty(); });
  BOOST_REQUIRE(host != hosts.end());
  feed(bot_changed{}); // the outcome is now only in the store
  feed(bot_host_ended{hosts.extract(host).key(), "it has not started", false});
  advance(60'000);
  BOOST_TEST(texts(0) == lines{"ab"});
}

BOOST_AUTO_TEST_CASE(the_process_of_a_step_that_does_not_stop_ends_after_its_other_steps) {
  says(0, "a");
  says(1, "b");
  BOOST_TEST(running() == "ab");
  const auto host = attempts.begin()->second.host;
  order(command::cancel, 0, people[0].id());
  running();
  advance(60'000);
  says(2, "c");
  BOOST_TEST(running() == "bc");
  BOOST_TEST(attempts.find('c')->second.host != host);
  finish('b');
  BOOST_TEST(!hosts.contains(host));
  finish('c');
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(the_steps_of_a_blocked_process_start_again_and_lose_no_attempt) {
  says(0, "a");
  says(1, "b");
  is_blocked = true;
  order(command::cancel, 0, people[0].id());
  running();
  advance(11'000);
  finish('b');
  BOOST_TEST(started == "abb");
  BOOST_TEST(texts(1) == lines{"b"});
}

BOOST_AUTO_TEST_CASE(only_the_crash_of_its_own_process_counts_against_a_step) {
  says(0, "a");
  while (running() == "a") {
    feed(bot_host_ended{attempts.begin()->second.host, "it died"});
    advance(60'000);
  }
  BOOST_TEST(started == "aaaa");
  BOOST_TEST(texts(0) == lines{"The step \"a\" failed: it died"});
}

BOOST_AUTO_TEST_CASE(steps_beyond_the_capacity_of_all_processes_wait) {
  says(0, std::string(40, 'a'));
  BOOST_TEST(running().size() == 32U);
  for (int number = 0; number < 40; ++number)
    finish('a');
  BOOST_TEST(started.size() == 40U);
  BOOST_TEST(texts(0).size() == 1U);
  advance(200'000);
  BOOST_TEST(hosts.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_dead_letter_keeps_the_steps_of_its_group_until_it_is_retried_or_dropped) {
  for (const auto what : {command::retry, command::drop}) {
    says(0, "abc");
    order(command::pause);
    finish('a');
    finish('b');
    is_broken = true;
    order(command::resume);
    BOOST_TEST(running() == "");
    is_broken = false;
    order(what, dead_letters().at(0).number);
    advance(5'000);
    if (what == command::retry)
      finish('c');
    BOOST_TEST(count_leftovers() == 0U);
  }
  BOOST_TEST(started == "abccabc");
  BOOST_TEST(texts(0) == lines{"abc"});
}

BOOST_AUTO_TEST_CASE(an_erasure_stops_the_steps_and_deletes_their_results) {
  says(0, "ab");
  order(command::pause);
  finish('a');
  erase_at_once(people[0].id());
  feed(bot_changed{});
  BOOST_TEST(running() == "");
  BOOST_TEST(stopped == 1U);
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(only_a_timer_name_that_earlier_releases_refuse_is_a_callback) {
  const auto set_timer = [](std::size_t name_bytes) {
    step_stage s;
    std::string name{bots::callback_timer}, seen;
    name.resize(name_bytes, '0');
    s.program = [&](const bots::turn_request& request) {
      bots::turn_result out;
      out.id = request.id;
      if (request.number == 1)
        out.timers.push_back({name, wall_ms{1}, {}});
      else
        seen = "fired";
      return out;
    };
    s.says(0, "a", 1'000);
    return s.dead_letters().empty() ? seen : s.dead_letters().at(0).row.error;
  };
  BOOST_TEST(set_timer(bots::timer_name_bytes_max) == "fired");
  BOOST_TEST(set_timer(bots::timer_name_bytes_max + 1) == "");
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::testing
