#include "handler_store.hpp"
#include "tests/unit/sdk/invocation.hpp"
#include "tests/unit/sdk/things.capnp.h"

using namespace signet;
using namespace signet::bots;
using namespace std::chrono_literals;

namespace {

/// Compares each result of a cached handler with that of a replay.
struct cached_invocation : test_invocation {
  using test_invocation::test_invocation;

  static turn_request cached(turn_request request, std::size_t from) {
    request.cache = {1, static_cast<std::uint32_t>(from)};
    request.journal.erase(request.journal.begin(), request.journal.begin() + static_cast<std::ptrdiff_t>(from));
    return request;
  }
  turn_result check(const turn_request& request, const turn_result& result) {
    BOOST_TEST(result.error.value_or("") == "");
    BOOST_TEST((result == run_turn(bot, request)));
    return record(request, result);
  }
  turn_result run_from(std::size_t from, turn_cause cause) {
    const auto request = next(std::move(cause));
    return check(request, store.run(bot, cached(request, from), {}));
  }
  turn_result run_cached(turn_cause cause) { return run_from(journal.size(), std::move(cause)); }

  handler_store::prepared_step prepare(std::size_t from, std::uint32_t index = 0) {
    auto request = cached(step(index), from);
    request.then = std::make_shared<turn_request>(cached(next(outcome_of_step("", index)), journal.size()));
    return store.prepare_step(bot, request, {});
  }
  static std::vector<turn_result> results_of(const handler_store::prepared_step& prepared) {
    std::vector<turn_result> results;
    prepared({}, [&](const turn_result& result, const turn_request&) { results.push_back(result); });
    return results;
  }
  turn_result continue_from(std::size_t from) {
    const auto results = results_of(prepare(from));
    BOOST_REQUIRE_EQUAL(results.size(), 2U);
    return check(continuation_of(next(outcome_of_step("")), results[0]), results[1]);
  }

  handler_store store;
};

void add_to_counter(context& c) { c.state<things::Counter>().setSum(c.state<things::Counter>().getSum() + 1); }

dialogue run_six_steps(context& c) {
  std::string all = c.config("start", "");
  const auto work = [&](const std::string& key) { return key + c.config("read by the step", ""); };
  for (int number = 0; number < 6; ++number) {
    add_to_counter(c);
    all += co_await c.run("work", work);
    c.reply(all);
  }
}

} // namespace

BOOST_AUTO_TEST_SUITE(cached_handlers)

BOOST_AUTO_TEST_CASE(no_kind_of_wait_replays_the_handler) {
  cached_invocation of{[](context& c) -> dialogue {
    for (;;) {
      add_to_counter(c);
      co_await c.sleep(0ms);
      c.reply(co_await c.call("box", "a", "hello"));
      co_await c.all(c.sleep(0ms), c.sleep(0ms));
      c.reply(co_await c.ask("Next?"));
      try {
        co_await c.timeout(c.ask("Soon?"), 1ms);
      } catch (const call_failed& why) {
        c.reply(why.late ? "late" : "failed");
      }
    }
  }};
  for (int round = 0; round < 3; ++round) {
    const auto first = of.run_cached(round == 0 ? turn_cause{text_message("")} : deadline_of_wait());
    BOOST_TEST((round == 0 || text_of_message(first) == "late"));
    of.run_cached(deadline_of_wait());
    BOOST_TEST(text_of_message(of.run_cached(outcome_of_step("answer"))) == "answer");
    of.run_cached(deadline_of_wait());
    BOOST_TEST(text_of_message(of.run_cached(text_message("next"))) == "next");
    of.state = {}; // another handler has deleted it during the question
  }
}

BOOST_AUTO_TEST_CASE(a_changed_setting_or_secret_needs_a_replay) {
  for (const auto* secrets : {"", "fee "}) {
    cached_invocation of{[](context& c) -> dialogue {
      const auto fee = c.config("fee");
      for (;;) {
        c.reply(fee);
        co_await c.sleep(0ms);
      }
    }};
    of.config = {{"fee", "1"}, {"signet:secrets", secrets}};
    of.run_cached(text_message(""));
    of.config["other"] = "changed";
    of.run_cached(deadline_of_wait());
    of.config["fee"] = "2";
    BOOST_TEST(of.store.run(of.bot, of.cached(of.next(deadline_of_wait()), 2), {}).needs_journal);
    BOOST_TEST(text_of_message(of.run_from(0, deadline_of_wait())) == "2");
  }
}

BOOST_AUTO_TEST_CASE(a_handler_continues_after_steps_and_catches_up_with_other_turns) {
  cached_invocation of{run_six_steps};
  of.config = {{"start", "a"}};
  of.run();
  of.continue_from(0);
  of.config = {{"start", "b"}, {"read by the step", "!"}};
  BOOST_TEST(text_of_message(of.continue_from(2)).ends_with("!"));
  of.run(outcome_of_step("elsewhere"));
  of.continue_from(3);
  of.run(outcome_of_step("elsewhere"));
  const auto last = of.run_from(5, outcome_of_step("ordinary"));
  BOOST_TEST(text_of_message(last).starts_with("a"));
  BOOST_TEST((last.journal.value().what == journal_update::kind::end));
}

BOOST_AUTO_TEST_CASE(a_continued_turn_ends_before_its_effect) {
  cached_invocation of{[](context& c) -> dialogue {
    co_await c.run("work", [](const std::string&) {});
    c.effect("pay", []() -> std::string { throw error{"it has run"}; });
  }};
  of.run();
  BOOST_TEST(of.results_of(of.prepare(0)).at(1).begin);
}

BOOST_AUTO_TEST_CASE(a_handler_does_not_advance_while_one_of_its_steps_runs) {
  cached_invocation of{run_six_steps};
  of.run();
  const auto stuck = of.prepare(0);
  BOOST_TEST(of.results_of(of.prepare(1)).size() == 1U);
  of.run(outcome_of_step(""));
  BOOST_TEST(of.results_of(of.prepare(1)).at(0).needs_journal);
  BOOST_TEST(!of.results_of(stuck).at(0).continued_ms);
}

BOOST_AUTO_TEST_SUITE_END()
