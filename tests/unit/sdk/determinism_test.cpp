#include "signet/witness.hpp"
#include "tests/unit/sdk/invocation.hpp"
#include "tests/unit/sdk/things.capnp.h"

#include <boost/uuid/random_generator.hpp>

#include <random>
#include <set>
#include <thread>

using namespace signet;
using namespace signet::bots;
using namespace std::chrono_literals;

namespace {

std::string ordinary_values(context& c) {
  const auto number = std::rand();
  return c.uuid() + " " + std::to_string(number) + " " + std::to_string(std::random_device{}());
}

std::string system_time() { return std::to_string(std::chrono::system_clock::now().time_since_epoch() / 1ms); }

std::string body_of_step(const test_invocation& of) {
  return std::string{as_text(run_turn(of.bot, of.step()).mail.at(0).body)};
}

} // namespace

BOOST_AUTO_TEST_SUITE(determinism)

BOOST_AUTO_TEST_CASE(a_dialogue_and_its_step_see_the_values_of_the_turn) {
  test_invocation of{[](context& c) -> dialogue {
    const auto values = system_time() + " " + ordinary_values(c);
    c.reply(values);
    co_await c.run("echo", [&](const std::string&) { return values; });
    c.reply(values);
    c.reply(system_time() + " " + ordinary_values(c));
  }};
  const auto told = text_of_message(of.run());
  BOOST_TEST(told.starts_with("1700000001000 "));
  BOOST_TEST(body_of_step(of) == told);
  const auto last = of.run(outcome_of_step(""));
  BOOST_TEST(text_of_message(last) == told);
  BOOST_TEST(text_of_message(last, 1).starts_with("1700000002000 "));
  BOOST_TEST(text_of_message(last, 1).substr(14, 36) != told.substr(14, 36));
}

BOOST_AUTO_TEST_CASE(uuids_are_of_version_4_and_leave_the_context_s_numbers_alone) {
  test_invocation of{[](context& c) -> dialogue {
    std::set<std::string> ids;
    for (int count = 0; count < 100; ++count) {
      const auto id = ordinary_values(c).substr(0, 36);
      BOOST_TEST((id[8] == '-' && id.substr(13, 2) == "-4" && id.find_first_of("89ab", 19) == 19 && id[23] == '-'));
      BOOST_TEST(ids.insert(id).second);
    }
    c.reply(std::to_string(c.random()()));
    co_return;
  }};
  BOOST_TEST(text_of_message(of.run()) == std::to_string(randomness{of.next({}).seed}()));
}

BOOST_AUTO_TEST_CASE(steps_effects_threads_statics_and_plain_handlers_see_the_real_values) {
  const auto is_real = [start = system_time()](std::string_view time) { return time >= start; };
  test_invocation of{[&](context& c) -> dialogue {
    static const auto at_first_use = (boost::uuids::random_generator{}(), system_time());
    BOOST_TEST(is_real(at_first_use));
    BOOST_TEST(is_real(c.effect("clock", system_time)));
    std::string elsewhere;
    std::thread{[&] { elsewhere = system_time(); }}.join();
    BOOST_TEST(is_real(elsewhere));
    BOOST_TEST(is_real((unwitnessed{}, system_time())));
    BOOST_TEST(!is_real(system_time()));
    co_await c.run("real", [&](const std::string&) { return system_time() + ordinary_values(c); });
  }};
  BOOST_TEST(!of.run().error);
  BOOST_TEST(is_real(body_of_step(of)));
  BOOST_TEST(body_of_step(of).substr(13, 36) != body_of_step(of).substr(13, 36));
  BOOST_TEST(is_real(text_of_message(test_invocation{[](context& c) { c.reply(system_time()); }}.run())));
}

BOOST_AUTO_TEST_CASE(entropy_fails_once_before_any_service_but_not_in_a_recorded_turn) {
  bool uses_entropy = false, has_paid = false;
  const auto handle = [&](context& c) -> dialogue {
    if (uses_entropy)
      boost::uuids::random_generator{}();
    c.effect("pay", [&] { return has_paid = true, ""; });
    co_await c.sleep(0ms);
    c.reply("done");
  };
  test_invocation recorded{handle};
  recorded.run();
  uses_entropy = true;
  has_paid = false;
  BOOST_TEST(text_of_message(recorded.run(deadline_of_wait())) == "done");
  const auto failed = test_invocation{handle}.run();
  BOOST_TEST(failed.error.value().ends_with("c.uuid()"));
  BOOST_TEST(failed.rule.attempts.value() == 1U);
  BOOST_TEST(failed.trace.find("addr2line") != std::string::npos);
  BOOST_TEST(!has_paid);
}

BOOST_AUTO_TEST_CASE(a_step_does_not_run_after_other_messages_timers_rows_or_state) {
  for (const std::string what : {"message", "timer", "row", "state"}) {
    int runs = 0;
    test_invocation of{[&](context& c) -> dialogue {
      const auto text = [&](std::string_view of_what) { return std::to_string(what == of_what ? ++runs : 0); };
      c.reply(text("message"));
      c.remind("later", 1h, text("timer"));
      c.table<things::Verdict>("verdicts").put("key").setText(text("row"));
      c.state<things::Verdict>().setText(text("state"));
      co_await c.run("pay", [](const std::string&) { return "paid"; });
      co_await c.run("pay", [](const std::string&) { return "paid again"; });
    }};
    of.run();
    BOOST_TEST(run_turn(of.bot, of.step()).error.value().find("other messages") != std::string::npos, what);

    auto of_0_4_0 = of.step();
    of_0_4_0.journal[0].fingerprint.resize(of.journal[0].fingerprint.find('+'));
    BOOST_TEST(!run_turn(of.bot, of_0_4_0).error);

    auto moved = of.next(outcome_of_step(""));
    moved.moved = true;
    of.record(moved, run_turn(of.bot, moved));
    BOOST_TEST(body_of_step(of) == "paid again");
  }
}

BOOST_AUTO_TEST_CASE(a_dialogue_that_has_only_asked_may_reword_its_texts) {
  int runs = 0;
  test_invocation of{[&](context& c) -> dialogue { c.reply(co_await c.ask(std::to_string(++runs))); }};
  of.run();
  BOOST_TEST(text_of_message(of.run(text_message("yes"))) == "yes");
}

BOOST_AUTO_TEST_SUITE_END()
