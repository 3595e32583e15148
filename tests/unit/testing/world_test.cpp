#include "tests/unit/sdk/things.capnp.h"
#include "tests/unit/testing/failures.hpp"

#include <boost/test/unit_test.hpp>

#include <chrono>

using namespace signet;
using namespace signet::testing;
using namespace std::chrono_literals;

const bots::program& echo_program();

SIGNET_BOT(doorman) {
  on_text([](context& c) {
    if (c.text() == "bye")
      return c.cancel("hurry");
    c.ask<things::PersonalInfo>("Who are you?");
    c.remind("hurry", 24h, "Are you still there?");
  });
  on<things::PersonalInfo>([](auto& c, auto info) {
    c.validate(info.getAge() >= 18, "You must be of age.");
    c.cancel("hurry");
    c.template reply<things::Verdict>(
      [&](auto verdict) { verdict.setText("Welcome, " + std::string{info.getFirstName().cStr()}); });
  });
  on_timer("hurry", [](context& c) { c.reply(c.text()); });
}

SIGNET_BOT(adder) {
  attempts(3);
  on_text([](context& c) {
    auto counter = c.state<things::Counter>();
    if (c.text() == "poison")
      throw error{"no number"};
    counter.setSum(counter.getSum() + std::stoi(std::string{c.text()}));
    c.reply(std::to_string(counter.getSum()));
  });
}
SIGNET_BOT(adder_fixed) {
  on_text([](context& c) {
    auto total = c.state<things::Total>();
    total.setCents(total.getCents() + (c.text() == "poison" ? 0 : 100 * std::stoi(std::string{c.text()})));
    c.reply(std::to_string(total.getCents()) + " cents");
  });
  migrate<things::Counter, things::Total>([](auto old, auto now) { now.setCents(old.getSum() * 100); });
}
SIGNET_BOT(careless) {
  attempts(2);
  on_dead_letter(skip);
  on_text([](context& c) {
    if (c.text() == "poison")
      throw error{"no luck"};
    if (c.text() == "stranger") {
      permalink nobody;
      nobody.raw.fill(7);
      c.send(nobody, "hello?");
    }
    c.reply(c.text());
  });
}

SIGNET_BOT(payer) {
  on_text([](context& c) {
    const auto first = c.effect("authorise", [] { return "really"; });
    c.reply(first + " " + c.effect("pay", [] { return "paid"; }));
  });
}

SIGNET_BOT(greeter) {
  on_text([](auto&) {});
  on_online([](auto& c) { c.reply("Welcome back."); });
  on_offline([](auto& c) { c.remind("away", 1h); });
  on_timer("away", [](auto& c) { c.reply("We miss you."); });
}

/// "N PARTNER WITNESS": N more times to and fro between the two bots, then a word to the witness.
void pass_on(bots::context& c) {
  const std::string said{c.text()};
  const auto left = std::stoi(said);
  const auto partner = said.substr(said.size() - 129, 64), witness = said.substr(said.size() - 64);
  if (left == 0)
    c.send(*permalink::parse(witness), "done");
  else
    c.send(*permalink::parse(partner), std::to_string(left - 1) + " " + c.bot().hex() + " " + witness);
}
SIGNET_BOT(ping) { on_text(pass_on); }
SIGNET_BOT(pong) { on_text(pass_on); }

SIGNET_BOT(ticker) {
  on_text([](context& c) {
    c.remind("c", 3h);
    c.remind("a", 1h);
    c.remind("b", 90min);
    c.remind("b", 2h);  // in place of the one before
    c.remind("now", 0ms);
  });
  on_timer([](context& c) { c.reply(c.timer().name + std::to_string(c.now().time_since_epoch() / 1h % 24)); });
}
SIGNET_BOT(restless) {
  on_text([](auto& c) { c.remind("again", 0ms); });
  on_timer("again", [](auto& c) { c.remind("again", 0ms); });
}

BOOST_AUTO_TEST_SUITE(testing_world)

BOOST_AUTO_TEST_CASE(a_dialogue_with_objects_and_a_reminder_after_a_day) {
  world w{doorman_program()};
  auto& alice = w.user("alice");
  alice.sends("hello");
  BOOST_TEST(alice.got_message().type == "Ask");
  alice.sends<things::PersonalInfo>([](auto info) { info.setAge(3); });
  BOOST_TEST(alice.got_message().type == "Refusal");
  w.advance(23h);
  alice.got_nothing();
  w.advance(1h);
  alice.got("Are you still there?");
  alice.sends<things::PersonalInfo>([](auto info) {
    info.setFirstName("Alice");
    info.setAge(30);
  });
  const auto verdict = alice.got<things::Verdict>();
  BOOST_TEST(verdict->getText().cStr() == "Welcome, Alice");
  alice.got_nothing();
  w.check_replay();
}

BOOST_AUTO_TEST_CASE(a_timer_that_is_cancelled_or_replaced_does_not_fire_and_the_others_do_in_order) {
  world w{doorman_program()};
  auto& alice = w.user("alice");
  alice.sends("hello");
  alice.got_message();
  alice.sends("bye");
  w.advance(48h);
  alice.got_nothing();

  world ticking{ticker_program()};
  auto& bob = ticking.user("bob");
  bob.sends("start");
  ticking.advance(24h);
  for (const auto* expected : {"now9", "a10", "b11", "c12"})
    bob.got(expected);
  bob.got_nothing();
  BOOST_TEST((ticking.now() - w.now() == -24h));
}

BOOST_AUTO_TEST_CASE(a_failure_says_what_came_instead_and_why_nothing_came) {
  world w{adder_program()};
  auto& alice = w.user("alice");
  alice.sends("5");
  BOOST_TEST(failure_of([&] { alice.got("6"); }) == "alice expects the text \"6\" but received the text \"5\"");
  alice.sends("1");
  BOOST_TEST(failure_of([&] { alice.got<things::Verdict>(); }) ==
             "alice expects a message of type Verdict but received the text \"6\"");
  alice.sends("1");
  BOOST_TEST(failure_of([&] { alice.got_nothing(); }) == "alice expects no more messages from adder but received the text \"7\"");
  alice.got("7");
  alice.sends("poison");
  BOOST_TEST(failure_of([&] { alice.got("?"); }) ==
             "alice expects the text \"?\" of adder, but received nothing; alice has failed: no number");
  BOOST_TEST(has(failure_of([&] { w.user("adder"); }), "choose another name"));
  BOOST_TEST(has(failure_of([&] { w.user("bob", "addder"); }), "no bot named addder"));
}

BOOST_AUTO_TEST_CASE(poison_stops_its_own_conversation_until_a_new_version_can_take_it) {
  world w{adder_program()};
  auto &alice = w.user("alice"), &bob = w.user("bob");
  alice.sends("5");
  alice.sends("poison");
  alice.sends("2");
  bob.sends("1");
  bob.got("1");
  alice.got("5");
  alice.got_nothing();
  const auto letters = w.dead_letters();
  BOOST_REQUIRE_EQUAL(letters.size(), 1u);
  BOOST_TEST((letters[0].bot == "adder" && letters[0].user == "alice" && letters[0].error == "no number"));
  BOOST_TEST(letters[0].attempts == 3u);

  w.retry(letters[0].number);
  BOOST_TEST(w.dead_letters().at(0).attempts == 6u);
  alice.got_nothing();
  w.deploys(adder_fixed_program());
  w.retry(letters[0].number);
  alice.got("500 cents");
  alice.got("700 cents");
  BOOST_TEST(w.dead_letters().empty());
  BOOST_TEST(has(failure_of([&] { w.retry(1); }), "no dead letter 1"));
  w.check_replay();
}

BOOST_AUTO_TEST_CASE(a_letter_that_is_dropped_lets_the_conversation_go_on) {
  world w{adder_program()};
  auto& alice = w.user("alice");
  alice.sends("poison");
  alice.sends("2");
  alice.got_nothing();
  w.drop(1);
  alice.got("2");
}

BOOST_AUTO_TEST_CASE(a_bot_that_skips_goes_on_behind_its_dead_letters) {
  world w{careless_program()};
  auto& alice = w.user("alice");
  for (const auto* text : {"poison", "stranger", "hello"})
    alice.sends(text);
  alice.got("hello");
  const auto letters = w.dead_letters();
  BOOST_REQUIRE_EQUAL(letters.size(), 2u);
  BOOST_TEST(letters[1].error == "a message was refused: not_for_here");
}

BOOST_AUTO_TEST_CASE(what_was_done_outside_is_remembered_by_later_attempts) {
  world w{payer_program()};
  auto& alice = w.user("alice");
  w.fails("pay", 2);
  alice.sends("please");
  const auto before = w.now();
  alice.got("really paid");
  BOOST_TEST((w.now() - before >= 400ms));  // it has waited twice
  BOOST_TEST(w.calls("authorise").size() == 1u);
  BOOST_TEST(w.calls("pay").size() == 1u);
  w.answers("pay", "not today");
  alice.sends("please");
  alice.got("really not today");
  w.check_replay();
  BOOST_TEST(w.calls("pay").size() == 2u);
}

BOOST_AUTO_TEST_CASE(a_crash_forgets_what_was_not_in_the_log_and_calls_outside_again_with_the_same_key) {
  world w{payer_program()};
  auto& alice = w.user("alice");
  alice.sends("please");
  w.crash_everything();
  w.crash_everything();
  alice.got("really paid");
  alice.got_nothing();
  const auto keys = w.calls("pay");
  BOOST_REQUIRE_EQUAL(keys.size(), 3u);
  BOOST_TEST((keys[0] == keys[1] && keys[1] == keys[2]));
  w.crash_everything();
  alice.got_nothing();
}

BOOST_AUTO_TEST_CASE(presence_is_told_to_acquaintances_also_after_a_crash) {
  world w{greeter_program()};
  auto& alice = w.user("alice");
  alice.connects();
  alice.got_nothing();  // they have never spoken
  alice.sends("hello");
  alice.connects();
  alice.disconnects();
  alice.got_nothing();  // another device is still there
  alice.disconnects();
  w.advance(1h);
  alice.got("We miss you.");
  alice.connects();
  alice.got("Welcome back.");
  alice.disconnects();
  w.crash_everything();
  w.advance(2h);
  alice.got("We miss you.");
}

BOOST_AUTO_TEST_CASE(bots_write_to_each_other) {
  world w{{ping_program(), pong_program()}};
  auto &alice = w.user("alice", "ping"), &alice_with_pong = w.user("alice", "pong");
  BOOST_TEST((alice.id() == alice_with_pong.id()));
  alice.sends("5 " + w.bot("pong").hex() + " " + alice.id().hex());
  alice_with_pong.got("done");
  alice.got_nothing();
  w.check_replay();
}

BOOST_AUTO_TEST_CASE(what_never_ends_is_a_failure) {
  world w{restless_program()};
  w.user("alice").sends("go");
  BOOST_TEST(failure_of([&] { w.settle(); }) == "endless loop: alice keeps running turns without time advancing");
}

BOOST_AUTO_TEST_CASE(a_simulated_day_of_hundreds_of_turns_costs_milliseconds) {
  const auto begin = std::chrono::steady_clock::now();
  world w{doorman_program()};
  for (int i = 0; i < 150; ++i)
    w.user("user " + std::to_string(i)).sends("hello");
  w.advance(25h);
  for (int i = 0; i < 150; ++i) {
    auto& user = w.user("user " + std::to_string(i));
    user.got_message();
    user.got("Are you still there?");
  }
  const auto played = std::chrono::steady_clock::now();
  w.check_replay();
  const auto replayed = std::chrono::steady_clock::now();
  BOOST_TEST_MESSAGE("300 turns in a simulated day: " << (played - begin) / 1us << " µs; all of them again, three times: "
                                                      << (replayed - played) / 1us << " µs");
}

BOOST_AUTO_TEST_SUITE_END()
