// A backlog in one kind of actors delays no other work, and does not fill the memory.
#include "tests/unit/bots/sdk_stage.hpp"

using namespace signet;
using namespace signet::testing;

SIGNET_BOT(crowd) {
  // "KIND WHAT" tells that to 250 new actors.
  on_text([](context& c) {
    const auto text = c.text();
    const auto space = text.find(' ');
    if (space == std::string_view::npos)
      return c.tell("quick", "one", text);
    for (int number = 0; number < 250; ++number)
      c.tell(text.substr(0, space), {c.message().link.hex(), number}, text.substr(space + 1));
  });
  auto& quick = actor_kind("quick");
  quick.on_text([](context& c) {
    if (c.text() == "remind")
      c.remind("now", 10ms, c.user().hex());
    else
      c.reply("pong");
  });
  quick.on_timer("now", [](context& c) { c.send(permalink::parse(c.text()).value(), "timer"); });

  auto& many = actor_kind("many");
  many.on_text([](context& c) -> dialogue {
    if (c.text() == "fetch") {
      c.http("slow", {.url = "https://example.org/slow"});
    } else if (c.text() == "remind") {
      c.remind("fetch", 1s);
    } else if (c.text() == "sleep") {
      c.tell("many", c.key(), "nothing");
      c.remind("nothing", 1s);
      co_await c.sleep(1h);
    } else if (c.text() == "call") {
      co_await c.call("many", "callee", "nothing");
    }
  });
  many.on_timer("fetch", [](context& c) { c.http("slow", {.url = "https://example.org/slow"}); });
  many.on_timer("nothing", [](context&) {});
}

namespace {

using lines = std::vector<std::string>;
constexpr std::size_t loaded_max = 20, crowd_size = 1'500;

struct crowded : sdk_stage {
  explicit crowded(std::size_t conversations_max = loaded_max)
      : sdk_stage{crowd_program(), {.conversations_max = conversations_max}} {}
  void send_crowd(std::string_view what) { say(0, "many " + std::string{what}, crowd_size / 250); }
  std::size_t loaded() { return core->picture().conversations; }
};

} // namespace

BOOST_AUTO_TEST_SUITE(fairness)

BOOST_AUTO_TEST_CASE(actors_that_wait_for_a_service_delay_no_message_mail_or_timer_of_others) {
  for (const auto* how : {"fetch", "remind"}) {
    crowded it;
    it.send_crowd(how);
    it.advance(2'000);
    BOOST_TEST(it.fetches.size() == loaded_max);
    it.says(1, "ping");
    it.says(1, "remind", 20);
    BOOST_TEST(it.texts(1) == (lines{"pong", "timer"}));
    BOOST_TEST((it.wake > it.now.steady + 1'000), "the runner sleeps while it waits");

    std::size_t answered = 0;
    for (; !it.fetches.empty(); ++answered) {
      BOOST_TEST(it.loaded() <= loaded_max);
      it.respond("slow");
    }
    BOOST_TEST(answered == crowd_size);
    BOOST_TEST(it.count_leftovers() + it.loaded() == 0U);
  }
}

BOOST_FIXTURE_TEST_CASE(sleeping_actors_use_no_memory_and_then_handle_what_was_queued_behind_them, crowded) {
  send_crowd("sleep");
  advance(60'000);
  BOOST_TEST(loaded() == 0U);
  BOOST_TEST(row().turns == 6 + crowd_size);
  advance(3'600'000);
  BOOST_TEST(row().turns == 6 + 4 * crowd_size);
  BOOST_TEST(count_leftovers() + loaded() == 0U);
}

BOOST_AUTO_TEST_CASE(callers_cannot_keep_their_callee_of_the_same_kind_out_of_memory) {
  crowded it{1};
  it.say(0, "many call");
  it.advance(1);
  BOOST_TEST(it.row().turns == 1 + 3 * 250U);
  BOOST_TEST(it.count_leftovers() + it.loaded() == 0U);
}

BOOST_AUTO_TEST_CASE(another_kind_does_not_wait_for_a_backlog_that_is_ready_to_run) {
  crowded it{20'000};
  it.send_crowd("nothing");
  while (it.ran < 100)
    BOOST_REQUIRE(it.work());
  it.say(1, "ping");
  for (int steps = 0; it.texts(1).empty(); ++steps) {
    BOOST_REQUIRE(steps < 100);
    it.run_one(it.hosts.begin()->first);
    it.write_one();
  }
  it.advance(1);
  BOOST_TEST(it.row().turns == 6 + crowd_size + 2);
}

BOOST_AUTO_TEST_SUITE_END()
