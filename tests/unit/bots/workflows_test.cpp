// Waits, delayed tells, recurring timers and cancellations: the SDK, the runner's decisions and the real apply. The
// conformance suite has the rules themselves. These cases need control over crashes, or look into the store.
#include "tests/unit/bots/sdk_stage.hpp"

#include <random>

using namespace signet;
using namespace signet::testing;

SIGNET_BOT(flows) {
  on_text([](context& c) -> dialogue {
    if (c.text() == "later") {
      for (int number = 0; number < 250; ++number)
        c.tell("job", "a", "echo", 1h);
    } else if (c.text() == "discard") {
      const auto helper = [](context& of) -> dialogue { co_await of.call("job", "a", "echo"); };
      static_cast<void>(helper(c));
      c.reply("ok");
    } else if (c.text() == "cancel") {
      c.cancel("job", "a");
    } else if (c.text() == "ask") {
      try {
        c.reply(co_await c.timeout(c.ask("?"), 1min));
      } catch (const call_failed& why) {
        c.reply(why.late ? "late" : "cancelled");
      }
    } else {
      c.tell("job", "a", c.text());
    }
  });

  auto& job = actor_kind("job");
  job.on_dead_letter(skip);
  job.attempts(1);
  job.on_text([](context& c) -> dialogue {
    const auto text = c.text();
    if (text == "echo") {
      c.reply("echo");
    } else if (text == "sleep") {
      try {
        co_await c.sleep(1h);
        c.reply("slept");
      } catch (const call_failed&) {
        c.reply("cancelled");
      }
    } else if (text == "gather") {
      std::vector<bots::call_answer<>> calls;
      for (int number = 0; number < 5; ++number)
        calls.push_back(c.call("worker", number, std::to_string(number)));
      co_await c.all(calls);
      const auto winner = co_await c.first(c.call("worker", "slow", "99"), c.call("worker", "fast", "0"));
      std::string all;
      for (const auto& call : calls)
        all += call.result();
      c.tell("job", "b", "echo", 5s);
      c.reply(all + " " + std::to_string(winner));
    } else if (text == "tick" || text == "fail") {
      c.every(text, 10s, c.user().hex());
    } else if (text == "stop") {
      c.cancel("tick");
    } else if (text == "fetch all") {
      const auto responses =
          c.http_all({{"a", {.url = "https://example.org/a"}}, {"b", {.url = "https://example.org/b"}}});
      c.reply(responses[0].body + responses[1].body);
    } else if (text == "fetch first") {
      c.reply(
          c.http_first({{"a", {.url = "https://example.org/a"}}, {"b", {.url = "https://example.org/b"}}}).second.body);
    }
  });
  job.on_timer("tick", [](context& c) { c.send(permalink::parse(c.text()).value(), "tick"); });
  job.on_timer("fail", [](context&) { throw error{"a bug"}; });

  actor_kind("worker").on_text([](context& c) -> dialogue {
    co_await c.sleep(1s * std::stoi(std::string{c.text()}));
    c.reply(c.text());
  });
}

namespace {

using lines = std::vector<std::string>;
using todo = bot_order_given::kind;

struct flowing : sdk_stage {
  explicit flowing(std::uint64_t seed = 1, bot_rules rules = {}) : sdk_stage{flows_program(), rules, seed} {}
  void erase_person(std::size_t who) {
    erase_at_once(people[who].id());
    feed(bot_changed{});
  }
  const permalink job = id_of_actor("job/a");
};

} // namespace

BOOST_AUTO_TEST_SUITE(workflows)

BOOST_AUTO_TEST_CASE(groups_give_the_same_results_whatever_crashes_and_all_their_turns_replay) {
  for (std::uint32_t seed = 1; seed <= 10; ++seed) {
    const bot_rules rules{.conversations_max = seed % 2 == 0 ? 1U : 100U};
    flowing it{seed, rules};
    std::mt19937 draw{seed};
    it.say(0, "gather", 3);
    for (int steps = 0; steps < 300; ++steps)
      if (const auto fate = draw() % 100; fate < 4) {
        it.write_one(true);
        it.crash();
        it.start(rules);
      } else if (fate < 8) {
        it.feed(bot_changed{});
      } else if (fate < 12) {
        it.advance(700);
      } else if (fate < 50) {
        it.write_one(fate == 12);
      } else if (!it.hosts.empty()) {
        it.run_one(it.hosts.begin()->first);
      }
    it.advance(60'000);
    auto texts = it.texts(0);
    std::ranges::sort(texts);
    BOOST_TEST(texts == (lines{"01234 1", "01234 1", "01234 1", "echo", "echo", "echo"}));
    BOOST_TEST(it.row().failures + it.count_leftovers() == 0U); // so the slow calls were cancelled
    BOOST_TEST(it.replay(it.job) == 3 * 7U);
    BOOST_TEST(it.replay(id_of_actor("job/b")) == 3U);
    it.replay(id_of_actor("worker/slow"));
  }
}

BOOST_FIXTURE_TEST_CASE(a_cancellation_removes_any_number_of_delayed_tells_and_only_those_of_its_sender, flowing) {
  say(0, "later", 5);
  says(1, "later");
  BOOST_TEST(entries < 100U, "many tells are parked in one commit");
  says(0, "cancel");
  says(0, "echo");
  advance(3'600'000);
  BOOST_TEST(texts(0) == lines{"echo"});
  BOOST_TEST(texts(1).size() == 250U);
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_FIXTURE_TEST_CASE(a_cancellation_reaches_mail_that_waits_behind_the_handler_of_somebody_else, flowing) {
  says(1, "sleep");
  for (const auto* text : {"echo", "sleep", "cancel", "echo"})
    says(0, text);
  advance(3'600'000);
  BOOST_TEST(texts(1) == lines{"slept"});
  BOOST_TEST(texts(0) == lines{"echo"});
  BOOST_TEST(count_leftovers() == 0U);
  BOOST_TEST(replay(job) == 3U);
}

BOOST_FIXTURE_TEST_CASE(a_cancellation_may_be_the_first_mail_of_an_actor, flowing) {
  say(0, "cancel");
  says(0, "echo");
  BOOST_TEST(texts(0) == lines{"echo"});
}

BOOST_FIXTURE_TEST_CASE(the_operator_cancels_a_sleep_and_a_question, flowing) {
  says(0, "sleep");
  says(1, "ask");
  order(todo::cancel, 0, job);
  order(todo::cancel, 0, people[1].id());
  advance(7'200'000);
  BOOST_TEST(texts(0) == lines{"cancelled"});
  BOOST_TEST(texts(1) == (lines{"?", "cancelled"}));
  BOOST_TEST(count_leftovers() == 0U);
  BOOST_TEST(replay(job) + replay(people[1].id()) == 4U);
}

BOOST_AUTO_TEST_CASE(an_erasure_ends_a_sleep_at_once_whenever_it_overtakes_the_turn_that_sleeps) {
  for (int steps = 2; steps < 7; ++steps) {
    flowing it;
    it.settle();
    it.say(0, "sleep");
    for (int step = 0; step < steps; ++step)
      it.work();
    it.erase_person(0);
    it.says(1, "echo", 1'000);
    BOOST_TEST(it.texts(1) == lines{"echo"}, "after " << steps << " steps");
    BOOST_REQUIRE(it.dead_letters().size() == 1U);
    it.order(todo::drop, 1);
    BOOST_TEST(it.count_leftovers() == 0U);
  }
}

BOOST_FIXTURE_TEST_CASE(a_dialogue_that_is_discarded_fails_the_turn, flowing) {
  says(0, "discard", 60'000);
  BOOST_TEST(texts(0).empty());
  BOOST_TEST(dead_letters().at(0).row.error.find("did not run") != std::string::npos);
}

BOOST_FIXTURE_TEST_CASE(the_timeout_of_a_question_ends_with_the_question, flowing) {
  says(0, "ask", 30'000);
  says(0, "yes");
  BOOST_TEST(count_leftovers() == 0U);
  says(0, "ask", 59'000);
  BOOST_TEST(texts(0) == (lines{"?", "yes", "?"}));
  advance(2'000);
  BOOST_TEST(texts(0).back() == "late");
  BOOST_TEST(count_leftovers() == 0U);
  BOOST_TEST(replay(people[0].id()) == 4U);
}

BOOST_FIXTURE_TEST_CASE(a_schedule_survives_a_crash_and_combines_the_runs_that_it_missed, flowing) {
  says(0, "tick", 25'000);
  BOOST_TEST(texts(0).size() == 2U);
  crash();
  advance(100'000);
  start();
  advance(1);
  BOOST_TEST(texts(0).size() == 3U);
  advance(5'000); // the next run keeps the phase of the first
  BOOST_TEST(texts(0).size() == 4U);
  says(0, "stop", 60'000);
  BOOST_TEST(texts(0).size() == 4U);
  BOOST_TEST(count_leftovers() == 0U);
  BOOST_TEST(replay(job) == 6U);
}

BOOST_FIXTURE_TEST_CASE(a_schedule_continues_after_a_dead_letter, flowing) {
  says(0, "fail", 35'000);
  BOOST_TEST(dead_letters().size() == 3U);
}

BOOST_FIXTURE_TEST_CASE(only_the_failed_one_of_parallel_requests_is_repeated, flowing) {
  says(0, "fetch all");
  BOOST_TEST(fetches.size() == 2U);
  respond("a", bot_fetched::kind::away);
  respond("b");
  BOOST_TEST(dead_letters().size() == 1U);
  order(todo::retry, 1);
  advance(1);
  BOOST_TEST(fetches.size() == 1U);
  respond("a");
  BOOST_TEST(texts(0) == lines{"ab"});
}

BOOST_FIXTURE_TEST_CASE(the_first_response_counts_and_later_ones_change_nothing, flowing) {
  says(0, "fetch first");
  respond("b");
  respond("a");
  says(0, "fetch first");
  respond("b", bot_fetched::kind::away);
  respond("a");
  BOOST_TEST(texts(0) == (lines{"b", "a"}));
  BOOST_TEST(replay(job) == 2U);
}

BOOST_AUTO_TEST_SUITE_END()
