#include "actors/clock/judged_clock.hpp"

#include <boost/test/unit_test.hpp>
#include <random>

namespace signet {
namespace {

constexpr std::int64_t second = 1'000, minute = 60 * second, hour = 60 * minute, day = 24 * hour;
constexpr std::int64_t start = 1'800'000'000'000;

/// A machine whose clock can be set, and whoever goes by it.
struct machine {
  std::int64_t running = 5'000, truth = start, wrong_by = 0;
  bool synchronised = false;
  judged_clock clock{running_ms{5'000}, wall_ms{start}, false};

  wall_ms says() const { return wall_ms{static_cast<std::uint64_t>(truth + wrong_by)}; }
  std::int64_t judged() const {
    return static_cast<std::int64_t>(value(clock.at(running_ms{static_cast<std::uint64_t>(running)})));
  }
  std::int64_t off() const { return judged() - truth; }
  void look(std::size_t clocks = 1, std::vector<clock_reading> others = {}) {
    clock.step({running_ms{static_cast<std::uint64_t>(running)}, says(), synchronised, clocks, std::move(others)});
  }
  void pass(std::int64_t ms) {
    running += ms;
    truth += ms;
  }
  /// Looked at every second.
  void live(std::int64_t ms) {
    for (std::int64_t gone = 0; gone < ms; gone += second) {
      pass(second);
      look();
    }
  }
  /// Off for so long, in another boot; the log is as old.
  void restart_after(std::int64_t off_ms) {
    const auto log_time = judged();
    truth += off_ms;
    running = 100;
    clock = {running_ms{100}, wall_ms{static_cast<std::uint64_t>(log_time)}, true};
    look();
  }
};

} // namespace

BOOST_AUTO_TEST_SUITE(the_judged_clock)

BOOST_AUTO_TEST_CASE(a_jump_of_some_seconds_moves_nothing_however_wide_it_is) {
  for (const auto jump : {10 * minute, hour, 13 * hour, 400 * day, -2 * hour}) {
    machine a;
    a.live(minute);
    a.wrong_by = jump;
    a.live(6 * second);
    BOOST_TEST(a.off() == 0);
    BOOST_TEST_REQUIRE(a.clock.machine().has_value());
    BOOST_TEST(a.clock.machine()->by_ms == jump);
    BOOST_TEST(a.clock.asks() == (jump > hour || jump < -hour));
    a.wrong_by = 0;
    a.live(second);
    BOOST_TEST(a.off() == 0);
    BOOST_TEST(!a.clock.machine());
    BOOST_TEST(!a.clock.asks());
  }
}

BOOST_AUTO_TEST_CASE(alone_it_follows_a_jump_that_stands_and_asks_about_a_wide_one) {
  machine a;
  a.wrong_by = 30 * minute;
  a.live(judged_clock::follow_after_ms);
  BOOST_TEST(a.off() == 0);
  a.live(2 * second);
  BOOST_TEST(a.off() == 30 * minute);
  a.wrong_by = 10 * hour;
  a.live(hour);
  BOOST_TEST(a.off() == 30 * minute);
  BOOST_TEST(a.clock.asks());
  BOOST_TEST(a.clock.accept());
  BOOST_TEST(a.off() == 10 * hour);
  BOOST_TEST(!a.clock.asks());
  BOOST_TEST(!a.clock.accept()); // nothing is left to be decided
}

BOOST_AUTO_TEST_CASE(a_clock_that_something_keeps_right_is_believed_further) {
  machine a;
  a.synchronised = true;
  a.wrong_by = 10 * hour;
  a.live(judged_clock::follow_after_ms + 2 * second);
  BOOST_TEST(a.off() == 10 * hour);
  a.wrong_by = 400 * day;
  a.live(hour);
  BOOST_TEST(a.off() == 10 * hour);
  BOOST_TEST(a.clock.asks());
}

BOOST_AUTO_TEST_CASE(small_steps_are_followed_little_by_little_and_never_backwards) {
  machine a;
  a.wrong_by = -2 * second;
  auto before = a.judged();
  for (int i = 0; i < 30; ++i) {
    a.live(second);
    BOOST_TEST(a.judged() > before);
    before = a.judged();
  }
  BOOST_TEST(a.off() == -2 * second);
}

BOOST_AUTO_TEST_CASE(a_jump_that_moves_on_begins_anew) {
  machine a;
  for (int i = 1; i <= 20; ++i) {
    a.wrong_by = i * minute;
    a.live(5 * minute);
  }
  BOOST_TEST(a.off() == 0);
}

BOOST_AUTO_TEST_CASE(who_was_off_goes_by_the_machine_unless_that_lost_the_year) {
  machine a;
  a.restart_after(3 * day);
  BOOST_TEST(a.off() == 0);
  a.wrong_by = -20'000 * day; // no battery
  a.restart_after(2 * day);
  BOOST_TEST(a.off() == -2 * day);
  BOOST_TEST(a.clock.asks());
  a.wrong_by = 0; // the network has told it
  a.look();
  BOOST_TEST(a.off() == 0);
  a.restart_after(100 * day);
  BOOST_TEST(a.off() == -100 * day);
  BOOST_TEST(a.clock.asks());
  a.synchronised = true;
  a.look();
  BOOST_TEST(a.off() == 0);
}

BOOST_AUTO_TEST_CASE(whoever_comes_late_takes_the_time_of_the_others) {
  const auto reading = [](std::int64_t time) {
    const wall_ms both{static_cast<std::uint64_t>(time)};
    return clock_reading{both, both};
  };
  machine a;
  a.wrong_by = hour;
  a.clock = {running_ms{5'000}, a.says(), false}; // an empty store knows nothing better
  a.look(3, {reading(start)});
  BOOST_TEST(a.off() == hour); // one other says so: that is no majority without us
  a.look(3, {reading(start), reading(start + 40)});
  BOOST_TEST(std::abs(a.off()) < judged_clock::near_ms);
  BOOST_TEST(a.clock.machine()->by_ms > 50 * minute);
  BOOST_TEST(!a.clock.accept());
}

BOOST_AUTO_TEST_CASE(a_cluster_follows_when_a_majority_of_its_clocks_has_moved_for_good) {
  machine nodes[3];
  int looks = 0;
  const auto live = [&](std::int64_t ms) {
    for (std::int64_t gone = 0; gone < ms; gone += second / 4, ++looks) {
      std::vector<clock_reading> now;
      for (auto& each : nodes) {
        each.pass(second / 4);
        now.push_back({each.says(), wall_ms{static_cast<std::uint64_t>(each.judged())}});
      }
      for (std::size_t i = 0; i < 3; ++i)
        if (looks % 8 == 3 * static_cast<int>(i) ||
            i == 0) // the first one follows earliest, and looks on while the others have not yet
          nodes[i].look(3, {now[(i + 1) % 3], now[(i + 2) % 3]});
    }
  };
  nodes[0].wrong_by = nodes[1].wrong_by = 20 * day;
  live(judged_clock::follow_after_ms);
  for (const auto& each : nodes)
    BOOST_TEST(each.off() == 0);
  live(5 * second);
  for (const auto& each : nodes)
    BOOST_TEST(std::abs(each.off() - 20 * day) < judged_clock::near_ms);
}

BOOST_AUTO_TEST_CASE(downtime_is_no_jump_while_a_node_waits_for_its_majority) {
  for (const auto wrong_by : {std::int64_t{0}, hour}) {
    machine a;
    a.pass(35 * second);
    a.wrong_by = wrong_by;
    a.clock = {running_ms{static_cast<std::uint64_t>(a.running)}, wall_ms{start}, true};
    a.look(3);
    BOOST_TEST(a.clock.awaits_majority());
    BOOST_TEST(!a.clock.machine().has_value());
    const clock_reading other{wall_ms{static_cast<std::uint64_t>(a.truth)}, wall_ms{start}};
    a.look(3, {other, other});
    BOOST_TEST(a.off() == 0);
    BOOST_TEST(a.clock.machine().has_value() == (wrong_by != 0));
  }
}

// One clock does what it likes; what the others say comes late, or not at all.
BOOST_AUTO_TEST_CASE(one_clock_of_three_moves_nobody) {
  constexpr std::int64_t late_ms = 900;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    std::mt19937_64 random{seed};
    const auto draw = [&](std::int64_t from, std::int64_t to) {
      return std::uniform_int_distribution<std::int64_t>{from, to}(random);
    };
    machine nodes[3];
    const auto bad = static_cast<std::size_t>(draw(0, 2));
    for (int step = 0; step < 2'000; ++step) {
      const auto passed = draw(100, 3'000);
      for (auto& each : nodes)
        each.pass(passed);
      if (draw(0, 40) == 0)
        nodes[bad].wrong_by = draw(0, 3) == 0 ? 0 : draw(-1, 1) * draw(0, draw(0, 1) == 0 ? 10 * second : 400 * day);
      std::vector<clock_reading> now;
      for (const auto& each : nodes)
        now.push_back({wall_ms{value(each.says()) - static_cast<std::uint64_t>(draw(0, late_ms))},
                       wall_ms{static_cast<std::uint64_t>(each.judged() - draw(0, late_ms))}});
      for (std::size_t i = 0; i < 3; ++i) {
        std::vector<clock_reading> heard;
        for (std::size_t other = 0; other < 3; ++other)
          if (other != i && draw(0, 9) != 0)
            heard.push_back(now[other]);
        nodes[i].look(3, std::move(heard));
      }
      for (const auto& each : nodes)
        BOOST_REQUIRE_MESSAGE(std::abs(each.off()) <= judged_clock::near_ms + late_ms,
                              "seed " << seed << " step " << step << ": off by " << each.off() << " ms");
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet
