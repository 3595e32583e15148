#include "tests/unit/sdk/things.capnp.h"
#include "tests/unit/testing/failures.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <fstream>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <unordered_map>

using namespace signet;
using namespace signet::testing;
using namespace std::chrono_literals;

SIGNET_BOT(reads_the_clock) {
  on_text([](context& c) { c.reply("it is " + std::to_string(std::chrono::system_clock::now().time_since_epoch() / 1s)); });
}
SIGNET_BOT(knows_day_and_night) {
  on_text([](context& c) { c.reply(std::time(nullptr) / 3600 % 24 < 12 ? "good morning" : "good evening"); });
}
SIGNET_BOT(flips_a_coin) {
  on_text([](context& c) { c.reply(std::random_device{}() % 2 == 0 ? "heads" : "tails"); });
}
SIGNET_BOT(shuffles) {
  on_text([](context& c) {
    std::string letters = "abcdefghijklmnop";
    std::shuffle(letters.begin(), letters.end(), std::mt19937{std::random_device{}()});
    c.state<things::Verdict>().setText(letters);
  });
}
SIGNET_BOT(sorts_by_address) {
  on_text([](context& c) {
    std::vector<std::unique_ptr<std::string>> owned;
    std::set<std::string*> all;
    for (const auto* name : {"ann", "bob", "cid"})
      all.insert(owned.emplace_back(std::make_unique<std::string>(name)).get());
    std::string line;
    for (const auto* name : all)
      line += *name + " ";
    c.reply(line);
  });
}
SIGNET_BOT(reads_a_file) {
  on_text([](context& c) {
    std::string id;
    std::getline(std::ifstream{"/proc/sys/kernel/random/uuid"}, id);
    c.reply(id);
  });
}
SIGNET_BOT(counts_in_a_global) {
  on_text([](context& c) {
    static int count = 0;
    c.reply("number " + std::to_string(++count));
  });
}
SIGNET_BOT(remembers_who_was_first) {
  on_text([](context& c) {
    static const auto first = c.user();
    c.reply(first == c.user() ? "you are the first" : "hello");
  });
}
SIGNET_BOT(measures_itself) {
  on_text([](context& c) {
    const auto begin = std::chrono::steady_clock::now();
    c.reply("done");
    if (std::chrono::steady_clock::now() - begin > 1h)
      c.reply("that took long");
  });
}

/// Clean, and busy: many objects of all sizes, containers of every kind, exceptions, and everything a context gives.
SIGNET_BOT(works_hard) {
  on_text([](context& c) {
    std::map<std::string, std::unique_ptr<std::vector<int>>> sorted;
    std::unordered_map<std::string, int> hashed;
    for (int i = 0; i < 200; ++i) {
      const auto key = std::to_string(c.random().below(1000)) + std::string(static_cast<std::size_t>(i) * 7, 'x');
      sorted[key] = std::make_unique<std::vector<int>>(static_cast<std::size_t>(i), i);
      ++hashed[key];
    }
    try {
      throw std::runtime_error{"never mind"};
    } catch (const std::runtime_error&) {
    }
    std::size_t sum = 0;
    for (const auto& [key, numbers] : sorted)
      sum = sum * 31 + numbers->size();
    for (const auto& [key, number] : hashed)
      sum = sum * 31 + key.size();
    const auto today =
      c.effect("weather", [] { return std::to_string(std::time(nullptr)) + std::to_string(std::random_device{}()); });
    c.reply<things::Verdict>([&](auto verdict) {
      verdict.setScore(static_cast<std::int64_t>(sum));
      verdict.setText(today);
    });
    auto counter = c.state<things::CounterWithNotes>();
    counter.setCount(counter.getCount() + 1);
    counter.initNotes(2).set(1, std::to_string(c.now().time_since_epoch().count()));
    c.remind("more", 1h, std::to_string(sum));
  });
  on_timer("more", [](context& c) { c.reply(c.text()); });
}

namespace {

std::string replay_of(const bots::program& bot, int turns = 3) {
  world w{bot};
  for (int i = 0; i < turns; ++i)
    w.user("user " + std::to_string(i)).sends("hello");
  return failure_of([&] { w.check_replay(); });
}

} // namespace

BOOST_AUTO_TEST_SUITE(replay)

BOOST_AUTO_TEST_CASE(a_handler_that_reads_the_clock_is_found_and_told_what_to_use) {
  const auto why = replay_of(reads_the_clock_program());
  BOOST_TEST_INFO(why);
  BOOST_TEST(
    why.starts_with("turn 1 of user 0 (the text \"hello\") behaves differently when it is replayed: "
                    "message 1: its body was \"it is "));
  BOOST_TEST(has(why, "why: it asks the system clock: use c.now()"));
  BOOST_TEST(has(replay_of(knows_day_and_night_program()), "it asks the system clock"));
}

BOOST_AUTO_TEST_CASE(a_handler_that_draws_its_own_random_numbers_is_found_even_if_there_are_but_two) {
  for (int i = 0; i < 20; ++i)
    BOOST_TEST(has(replay_of(flips_a_coin_program()), "it asks std::random_device: use c.random()"));
  const auto why = replay_of(shuffles_program());
  BOOST_TEST(has(why, "the state was "));
  BOOST_TEST(has(why, "it asks std::random_device: use c.random()"));
}

BOOST_AUTO_TEST_CASE(a_handler_that_depends_on_the_order_of_addresses_is_found) {
  const auto why = replay_of(sorts_by_address_program(), 10);
  BOOST_TEST_INFO(why);
  BOOST_TEST(has(why, "message 1: its body was \""));
  BOOST_TEST(has(why, "why: it depends on the order of addresses"));
}

BOOST_AUTO_TEST_CASE(what_cannot_be_watched_is_not_taken_for_something_else) {
  BOOST_TEST(has(replay_of(reads_a_file_program()), "why: it uses a nondeterministic source that cannot be traced: a file"));
}

BOOST_AUTO_TEST_CASE(a_program_that_remembers_something_between_turns_is_found) {
  BOOST_TEST(has(replay_of(counts_in_a_global_program()), "why: the program keeps state between turns"));
}

BOOST_AUTO_TEST_CASE(a_clock_that_changes_nothing_is_no_failure) {
  BOOST_TEST(replay_of(measures_itself_program()) == "it holds");
}

BOOST_AUTO_TEST_CASE(a_clean_bot_that_allocates_a_lot_raises_no_alarm) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    world w{works_hard_program(), seed};
    for (int i = 0; i < 10; ++i)
      w.user("user " + std::to_string(i % 3)).sends("hello");
    w.advance(2h);
    BOOST_TEST(failure_of([&] { w.check_replay(); }) == "it holds");
  }
}

BOOST_AUTO_TEST_SUITE_END()
