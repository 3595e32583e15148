// The order saga of bots/saga under faults. The conformance suite runs its plain cases in every language.
#include "saga.capnp.h"
#include "tests/unit/testing/failures.hpp"

#include <boost/test/unit_test.hpp>

#include <set>

using namespace signet::testing;
using namespace std::chrono_literals;

const signet::bots::program& shop_program();

BOOST_AUTO_TEST_SUITE(order_saga)

BOOST_AUTO_TEST_CASE(two_orders_that_compete_for_the_last_units_do_not_both_get_them) {
  std::set<std::string> outcomes;
  world{shop_program()}.explore(200, [&](world& w) {
    auto &alice = w.user("alice"), &bob = w.user("bob");
    for (const auto* command : {"supply tea 1", "supply cup 1", "pay a", "pay b"})
      alice.sends(command);
    w.settle();
    alice.sends("order a tea,cup");
    bob.sends("order b cup,tea");
    w.advance(15min);
    const auto a = w.query("status", "order", "a"), b = w.query("status", "order", "b");
    check(w.query("left", "stock", "tea") == "0" && w.query("left", "stock", "cup") == "0", "a sold unit is in stock");
    check(w.dead_letters().empty(), "there are dead letters");
    outcomes.insert(a + " " + b);
  });
  BOOST_TEST((outcomes == std::set<std::string>{"confirmed failed", "failed confirmed"}));
}

BOOST_AUTO_TEST_CASE(a_cancellation_at_any_moment_returns_every_unit) {
  std::set<std::string> statuses;
  world{shop_program()}.explore(200, [&](world& w) {
    auto& alice = w.user("alice");
    alice.sends("supply tea 3");
    alice.sends("supply cup 1");
    w.settle();
    alice.sends("order a tea,cup,tea");
    alice.sends("cancel a");
    statuses.insert(w.query("status", "order", "a"));
    check(w.query("left", "stock", "tea") == "3" && w.query("left", "stock", "cup") == "1", "a unit is lost");
    check(w.rows<saga::Hold>("stock", "tea", "holds").empty(), "a hold is left");
    w.check_replay();
  });
  BOOST_TEST((statuses == std::set<std::string>{"failed", "unknown"}));
}

BOOST_AUTO_TEST_CASE(an_order_keeps_its_payment_window_when_the_setting_changes) {
  for (const auto* window_ms : {"1", "86400000"}) {
    world w{shop_program()};
    auto& alice = w.user("alice");
    alice.sends("supply tea 1");
    alice.sends("order a tea");
    alice.got("Order a is reserved.");
    w.configures("payment_window_ms", window_ms);
    w.advance(14min);
    BOOST_TEST(w.query("status", "order", "a") == "awaiting payment");
    alice.sends("pay a");
    w.advance(1min);
    alice.got("Order a is confirmed.");
  }
}

BOOST_AUTO_TEST_SUITE_END()
