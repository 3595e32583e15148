// Actors in the world of tests, and the examples that are made of them.
#include "clinic.capnp.h"
#include "juggler.capnp.h"
#include "room.capnp.h"
#include "signet/turn_json.hpp"
#include "tests/unit/testing/failures.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace signet::testing;
using namespace std::chrono_literals;

const bots::program &clinic_program(), &room_program(), &juggler_program();

SIGNET_BOT(stranger) {
  on_text([](context& c) -> dialogue {
    try {
      co_await c.call(c.text(), "a", "add 1");
    } catch (const call_failed& why) {
      c.reply(std::string{c.text()} + ": " + why.what());
    }
  });
}

namespace {

std::string wish(int slot, const std::string& more = "") {
  return R"({"day":"2024-01-05","slot":)" + std::to_string(slot) + more + "}";
}
void is_refused(person& who, const std::string& sentence) {
  check(has(std::string{who.got_message().text()}, sentence), "not refused: " + sentence);
}

} // namespace

BOOST_AUTO_TEST_SUITE(actors_in_a_world)

BOOST_AUTO_TEST_CASE(of_24_who_want_one_slot_one_gets_it) {
  std::set<std::string> winners;
  const char* runs = std::getenv("CLINIC_RUNS");
  world{clinic_program()}.explore(runs ? static_cast<std::uint32_t>(std::stoi(runs)) : 100, [&](world& w) {
    std::vector<person*> booked;
    for (int i = 0; i < 24; ++i)
      w.user(std::to_string(i)).sends("Book", wish(3, R"(,"wait":true)"));
    for (int i = 0; i < 24; ++i)
      if (auto& one = w.user(std::to_string(i)); one.got_text().starts_with("Booked"))
        booked.push_back(&one);
    check(booked.size() == 1, "not one has got it");
    winners.insert(booked[0]->name());
    booked[0]->sends("Move", R"({"from":)" + wish(3) + R"(,"to":)" + wish(4) + "}");
    booked[0]->got("Booked: 2024-01-05, slot 4");
    check(w.rows<clinic::Visit>("day", "2024-01-05", "slots").size() == 2 &&
              w.rows<clinic::Visit>("day", "2024-01-05", "waiting").size() == 22 &&
              w.state<clinic::Day>("day", "2024-01-05")->getTickets() == 23,
          "the first who waited has not moved up");
  });
  BOOST_TEST(winners.size() > 3U);
}

BOOST_AUTO_TEST_CASE(the_clinic_refuses_reminds_and_knows_its_staff) {
  world w{clinic_program()};
  auto &alice = w.user("alice"), &bob = w.user("bob");
  alice.sends("Book", wish(0));
  alice.got("Booked: 2024-01-05, slot 0");
  for (const auto& [type, body, sentence] : std::vector<std::array<std::string, 3>>{
           {"Book", wish(0), "is taken"},
           {"Book", wish(40), "Name a day"},
           {"Book", R"({"day":"2024-02-30"})", "Name a day"},
           {"Book", R"({"day":"2023-01-01"})", "is over"},
           {"Cancel", wish(0), "not yours"},
           {"Agenda", wish(0), "for staff"},
           {"Move", R"({"from":)" + wish(0) + R"(,"to":)" + wish(1) + "}", "not yours"}}) {
    bob.sends(type, body);
    is_refused(bob, sentence);
  }
  bob.sends("Free", wish(0));
  BOOST_TEST(bob.got_text().starts_with("Free: 1 2 "));
  w.advance(72h);
  alice.got("Tomorrow: 2024-01-05, slot 0");
  w.configures("staff", bob.id().hex());
  bob.sends("Agenda", wish(0));
  bob.got("2024-01-05\n0 " + alice.id().hex());
  bob.sends("Cancel", wish(0));
  alice.got("We had to cancel: 2024-01-05, slot 0");
  w.check_replay();
}

BOOST_AUTO_TEST_CASE(all_members_of_a_room_hear_the_same_in_the_same_order) {
  world{room_program()}.explore(1, [](world& w) {
    std::vector<person*> all;
    for (int i = 0; i < 3'100; ++i) {
      all.emplace_back(&w.user(std::to_string(i)))->sends("Join", R"({"room":"r"})");
      all.back()->got("Joined: r");
    }
    for (std::size_t i = 0; i < 3; ++i)
      all[i]->sends("Say", R"({"room":"r","text":"hello"})");
    for (auto* each : all) {
      for (std::uint64_t number = 1; number <= 3; ++number)
        BOOST_TEST(each->got<room::Said>()->getNumber() == number);
      each->got_nothing();
    }
    all[0]->sends("Ban", R"({"room":"r","who":")" + all[1]->id().hex() + "\"}");
    all[0]->sends("Remove", R"({"room":"r","number":"1"})");
    w.settle();
    all[1]->sends("Join", R"({"room":"r"})");
    is_refused(*all[1], "may not join");
    all[1]->sends("Join", R"({"room":"two\nlines"})");
    is_refused(*all[1], "one line");
    all[2]->sends("History", R"({"room":"r"})");
    BOOST_TEST(all[2]->got<room::Said>()->getNumber() == 2U);
  });
}

BOOST_AUTO_TEST_CASE(everybody_is_served_after_an_hour_of_outage) {
  world w{juggler_program()};
  w.answers("service", "fine");
  w.away("service", 1h);
  for (int i = 0; i < 100; ++i)
    w.user(std::to_string(i)).sends(i < 3 ? "fail bug" : "http https://service.invalid");
  BOOST_TEST(w.dead_letters().size() == 3U);
  BOOST_TEST(has(failure_of([&] { w.user("9").got("200 fine"); }),
                 "; the service service is unavailable, and turns are waiting"));
  w.advance(61min);
  for (int i = 0; i < 100; ++i)
    w.user(std::to_string(i)).got(i < 3 ? "sorry" : "200 fine");
  BOOST_TEST(w.dead_letters().size() == 3U);
  w.check_replay();
}

BOOST_AUTO_TEST_CASE(strangers_unknown_kinds_and_rings_are_named) {
  world w{{stranger_program(), juggler_program()}};
  w.user("alice").sends("juggler/box");
  w.user("alice").got("juggler/box: This actor is not open to your bot.");
  w.user("alice").sends("juggler/bag");
  w.user("bob", "juggler").sends("call a call b call a add 1");
  const auto letters = w.dead_letters();
  BOOST_TEST(has(letters.at(0).error, "no actor_kind(\"bag\")"));
  BOOST_TEST(has(letters.at(1).error, "open_to(\"stranger\")"));
  BOOST_TEST(has(std::string{w.user("bob", "juggler").got_message().text()}, "box/b calls box/a calls box/b"));
}

BOOST_AUTO_TEST_CASE(files_and_objects) {
  world w{juggler_program()};
  auto& alice = w.user("alice");
  alice.sends_file("scan", std::string(400'000, '\xff') + "a");
  BOOST_TEST((alice.got_file() == "a" + std::string(400'000, '\xff')));
  for (const auto* text : {"x", "xx"}) {
    alice.sends("append " + std::string(64, 'a') + " x");
    BOOST_TEST(alice.got_text() == text);
  }
}

BOOST_AUTO_TEST_CASE(keys_sort_as_their_parts_do) {
  const std::vector<bots::typed_key> rising{{"", 1},   {"a", INT64_MIN},  {"a", -1},  {"a", 0}, {"a", 9},
                                            {"a", 10}, {"a", UINT64_MAX}, {"a b", 0}, {"ä", 0}};
  BOOST_TEST(std::ranges::is_sorted(rising, {}, &bots::typed_key::encoded));
  for (const auto& key : rising)
    BOOST_TEST((bots::typed_key::decode(key.encoded()) == key));
  BOOST_TEST(rising[1].number(1) == INT64_MIN);
}

BOOST_AUTO_TEST_SUITE_END()
