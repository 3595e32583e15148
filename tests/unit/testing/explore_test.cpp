#include "tests/unit/sdk/things.capnp.h"
#include "tests/unit/testing/failures.hpp"

#include <boost/test/unit_test.hpp>

#include <set>

using namespace signet;
using namespace signet::testing;
using namespace std::chrono_literals;

namespace {

/// A service that counts what it was told to do.
struct till {
  int charged = 0;
  std::set<std::string> known;
  std::string charge() { return std::to_string(++charged); }
  std::string charge_once(const std::string& key) { return known.insert(key).second ? charge() : std::to_string(charged); }
} shop_till;

} // namespace

SIGNET_BOT(charges_blindly) {
  on_text([](context& c) {
    c.effect("charge", [] { return shop_till.charge(); });
    c.reply("paid");
  });
}
SIGNET_BOT(charges_once) {
  on_text([](context& c) {
    c.effect("charge", [](const std::string& key) { return shop_till.charge_once(key); });
    c.reply("paid");
  });
}
SIGNET_BOT(sells_the_last_one) {
  attempts(1);  // so that no call is made to fail
  on_text([](context& c) { c.reply(c.effect("take", [] { return shop_till.charge(); }) == "1" ? "yours" : "sold out"); });
}
SIGNET_BOT(sums_up) {
  on_text([](context& c) {
    auto counter = c.state<things::Counter>();
    counter.setSum(counter.getSum() + std::stoi(std::string{c.text()}));
    c.reply(std::to_string(counter.getSum()));
    c.remind("report", 24h);
  });
  on_timer("report", [](context& c) { c.reply("in all " + std::to_string(c.state<things::Counter>().getSum())); });
}

namespace {

void two_people_pay(world& w) {
  shop_till = {};
  auto &alice = w.user("alice"), &bob = w.user("bob");
  alice.sends("pay");
  bob.sends("pay");
  alice.got("paid");
  bob.got("paid");
  check(shop_till.charged == 2, "charged " + std::to_string(shop_till.charged) + " times for 2 people");
}

void alice_comes_first(world& w) {
  shop_till = {};
  auto &alice = w.user("alice"), &bob = w.user("bob");
  alice.sends("mine!");
  bob.sends("mine!");
  alice.got("yours");
  bob.got("sold out");
}

std::string seed_in(const std::string& why) {
  const auto at = why.find("repeat(") + 7;
  return why.substr(at, why.find(',', at) - at);
}

} // namespace

BOOST_AUTO_TEST_SUITE(explore)

BOOST_AUTO_TEST_CASE(a_payment_that_a_crash_doubles_is_found_and_its_seed_shows_it_again) {
  world w{charges_blindly_program()};
  two_people_pay(w);  // all is well if nothing happens
  const auto why = failure_of([&] { w.explore(500, two_people_pay); });
  BOOST_TEST_INFO(why);
  BOOST_TEST(why.starts_with("charged 3 times for 2 people\n  Faults that cause the failure:\n  - "));
  BOOST_TEST(std::count(why.begin(), why.end(), '\n') == 3);  // one misfortune is enough
  const auto seed = std::stoull(seed_in(why));
  BOOST_TEST(failure_of([&] { w.repeat(seed, two_people_pay); }) == why);
  world other{charges_blindly_program(), 99};
  BOOST_TEST(failure_of([&] { other.repeat(seed, two_people_pay); }) == why);
}

BOOST_AUTO_TEST_CASE(a_payment_that_names_its_repetitions_holds) {
  world w{charges_once_program()};
  BOOST_TEST(failure_of([&] { w.explore(500, two_people_pay); }) == "it holds");
}

BOOST_AUTO_TEST_CASE(a_scenario_that_counts_on_the_order_of_people_is_found) {
  world w{sells_the_last_one_program()};
  w.answers("take", [](const std::string& key) { return shop_till.known.insert(key).second ? shop_till.charge() : "1"; });
  const auto why = failure_of([&] { w.explore(500, alice_comes_first); });
  BOOST_TEST_INFO(why);
  BOOST_TEST(has(why, "Faults that cause the failure:\n  - turn 1 of bob runs before turn 1 of alice\n  To reproduce it, call"));
}

BOOST_AUTO_TEST_CASE(state_messages_and_timers_are_exact_whatever_happens) {
  world w{sums_up_program()};
  w.explore(500, [](world& in) {
    auto &alice = in.user("alice"), &bob = in.user("bob");
    for (const auto* number : {"1", "2", "3"}) {
      alice.sends(number);
      bob.sends(number);
    }
    for (const auto* sum : {"1", "3", "6"}) {
      alice.got(sum);
      bob.got(sum);
    }
    in.advance(24h);
    alice.got("in all 6");
    bob.got("in all 6");
    in.advance(72h);
    alice.got_nothing();
    check(in.dead_letters().empty(), "a dead letter");
    in.check_replay();
  });
}

BOOST_AUTO_TEST_CASE(what_fails_without_any_misfortune_is_said_to) {
  world w{sums_up_program()};
  BOOST_TEST(has(failure_of([&] { w.explore(5, [](world& in) { in.user("alice").got("hello"); }); }), "No fault is needed"));
}

BOOST_AUTO_TEST_SUITE_END()
