// How invocations end. The conformance suite has the rules themselves. These cases need races with the operator's
// orders, crashes or an earlier feature level, or look into the store.
#include "actors/admin/letter_orders.hpp"
#include "invocation_rules.hpp"
#include "storage/views/letters.hpp"
#include "tests/unit/bots/sdk_stage.hpp"

namespace signet::testing {
namespace {

using namespace std::chrono_literals;

bool has_bug = false;

bots::dialogue converse(bots::context& c) {
  const std::string text{c.text()};
  if (text == "ask" || text == "call and ask") {
    if (text != "ask")
      co_await c.call("desk", "a", "echo");
    c.remind("reminder", 10s, "slow");
    try {
      c.reply("answer " + std::string{co_await c.timeout(c.ask("?"), 1h)});
    } catch (const bots::call_failed&) {
      c.reply("no answer");
    }
  } else if (text == "cancel") {
    c.cancel("job", "a");
    c.cancel("case", "a");
  } else if (text.starts_with("review ")) {
    c.reply(co_await c.call("case", "a", text));
  } else if (text == "refuse twice") {
    co_await c.call("job", "a", text);
  } else if (text == "open") {
    c.tell("case", "a", text);
  } else {
    c.tell("job", "a", text);
  }
}

bots::dialogue remind(bots::context& c) {
  c.reply("reminder " + std::string{co_await c.call("desk", "a", c.text())});
  if (has_bug)
    c.reply("second answer " + std::string{co_await c.ask("??")});
}

/// It orders what its mail names, and undoes that slowly.
bots::dialogue run_job(bots::context& c) {
  try {
    c.reply(co_await c.timeout(c.call("desk", "a", c.text()), 1h));
    co_return;
  } catch (const bots::call_failed& failure) {
    if (c.text() != "refuse twice")
      c.reply(failure.what());
  }
  if (c.text() == "refuse twice")
    co_await c.call("desk", "b", c.text());
  try {
    co_await c.call("desk", "b", "slow");
    c.reply("undone");
    co_await c.sleep(1h);
  } catch (const bots::call_failed&) {
    c.reply("cancelled");
  }
}

bots::dialogue serve(bots::context& c) {
  const std::string text{c.text()};
  if (text.starts_with("refuse"))
    c.refuse("no");
  if (text == "slow" || text == "fail later") {
    try {
      co_await c.sleep(1min);
    } catch (const bots::call_failed&) {
      c.send(c.user(), "desk undone");
      throw;
    }
  }
  if (text.starts_with("fail") && has_bug)
    throw bots::error{"a bug"};
  c.send(c.user(), "served " + text);
  c.reply(text);
}

bots::dialogue run_case(bots::context& c) {
  const auto review = c.signal("text");
  const std::string verdict{co_await review};
  if (has_bug)
    throw bots::error{"a bug"};
  c.validate(verdict == "review good", "invalid");
  review.reply("recorded");
  try {
    co_await c.sleep(1h);
  } catch (const bots::call_failed&) {
    c.reply("case undone");
  }
}

const bots::program& ending_program() {
  struct declaration final : bots::program {
    declaration() : program{"actor"} {
      attempts(1);
      on_text(converse);
      on_timer("reminder", remind);
      actor_kind("job").on_text(run_job);
      actor_kind("desk").on_text(serve);
      actor_kind("case").on_text(run_case);
    }
  };
  static const declaration declared;
  return declared;
}

struct outcome_stage : sdk_stage {
  using lines = std::vector<std::string>;
  using command = bot_order_given::kind;
  static constexpr std::uint64_t minute_ms = 60'000, hour_ms = 60 * minute_ms;

  explicit outcome_stage(std::uint32_t level = level_newest) : sdk_stage{ending_program(), {}, 1, level} {
    has_bug = false;
  }

  void restart() {
    crash();
    start();
  }
  void give(const bot_order_given& what) {
    must_apply(bot_ordered_entry(what));
    feed(bot_changed{});
    advance(1);
  }
  result<std::vector<bot_order_given>> plan(const retry_request& asked = {}) {
    const auto letters = dead_letters();
    BOOST_REQUIRE_EQUAL(letters.size(), 1U);
    return plan_retry({*world.env, bot(), row().release, {}}, letters.front(), asked);
  }
  void fail_call(std::string_view text) {
    has_bug = true;
    says(0, text, 2 * minute_ms);
    has_bug = false;
  }

  const permalink job = id_of_actor("job/a"), desk = id_of_actor("desk/a"), reviewed = id_of_actor("case/a");
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(outcomes, outcome_stage)

BOOST_AUTO_TEST_CASE(a_dialogue_continues_after_a_call_in_its_conversation) {
  says(0, "ask", 20'000);
  says(0, "yes"); // it waits behind the call of the reminder
  restart();
  advance(minute_ms);
  BOOST_TEST(texts(0) == (lines{"?", "served slow", "reminder slow", "answer yes"}), boost::test_tools::per_element());
  BOOST_TEST(count_leftovers() == 0U);
  BOOST_TEST(replay(people[0].id()) == 4U);
}

BOOST_AUTO_TEST_CASE(such_a_dialogue_keeps_its_timeout_its_pin_and_its_place_in_the_list) {
  says(0, "call and ask", 20'000);
  const auto parked = storage::read_open_work(world.env->read(), bot(), people[0].id()).parked;
  BOOST_REQUIRE(parked && parked->pinned);
  advance(minute_ms);
  const auto status = storage::read_invocation_status(world.env->read(), {bot(), people[0].id()});
  BOOST_TEST((status.wait.state == invocation_state::waiting && status.wait.id == parked->id));
  advance(hour_ms);
  BOOST_TEST(texts(0).back() == "no answer");
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(a_question_that_replaces_a_dialogue_reports_only_one_with_committed_work) {
  has_bug = true;
  says(0, "ask", 2 * minute_ms);
  BOOST_TEST(dead_letters().empty());
  says(1, "call and ask", 2 * minute_ms);
  BOOST_TEST(plan().error().context.starts_with("a new question has replaced a dialogue"));
  for (const std::size_t who : {0U, 1U}) {
    says(who, "yes", 2 * hour_ms);
    BOOST_TEST(texts(who).back() == "second answer yes");
  }
  BOOST_TEST(storage::read_pins(world.env->read(), bot()).empty());
}

BOOST_AUTO_TEST_CASE(a_retry_does_not_run_if_its_caller_moves_on_before_it_starts) {
  fail_call("fail");
  const auto retry = plan().value().front();
  give({bot(), command::pause, 0, desk});
  give(retry);
  advance(hour_ms);
  give({bot(), command::resume, 0, desk});
  BOOST_TEST(std::ranges::count(texts(0), "served fail") == 0);
  BOOST_TEST(dead_letters().at(0).row.error == "a bug");
  BOOST_TEST((plan().error().code == ec::not_authorized));

  give(plan({.is_forced = true}).value().front());
  BOOST_TEST(std::ranges::count(texts(0), "served fail") == 1);
  BOOST_TEST(dead_letters().empty());
}

BOOST_AUTO_TEST_CASE(a_drop_refuses_the_caller_while_the_callee_is_paused) {
  fail_call("fail");
  BOOST_TEST(texts(0).empty());
  give({bot(), command::pause, 0, desk});
  give(plan_drop(world.env->read(), bot(), dead_letters().at(0).number));
  BOOST_TEST(texts(0) == lines{std::string{failed_call_sentence}}, boost::test_tools::per_element());
  advance(2 * hour_ms);
  BOOST_TEST(count_leftovers() == 0U);
  BOOST_TEST(world.env->read().count(storage::table::letter_counts::ref) == 0U);
}

BOOST_AUTO_TEST_CASE(a_half_done_call_whose_caller_has_moved_on_can_be_cancelled) {
  fail_call("fail later");
  advance(hour_ms);
  BOOST_TEST(plan().error().context.find("--letter") != std::string::npos);
  give(plan({.cancels = true}).value().front());
  BOOST_TEST(texts(0).back() == "desk undone");
  BOOST_TEST(std::ranges::count(texts(0), "served fail later") == 0);
  BOOST_TEST(dead_letters().empty());
  has_bug = true;
  BOOST_TEST(replay(desk) == 3U);
  advance(2 * hour_ms);
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(a_deferred_cancellation_survives_a_crash_and_ends_the_next_sleep) {
  says(0, "refuse");
  says(0, "cancel");
  give({bot(), command::cancel, 0, job});
  restart();
  advance(2 * minute_ms);
  BOOST_TEST(texts(0) == (lines{"no", "served slow", "undone", "cancelled"}), boost::test_tools::per_element());
  BOOST_TEST(count_leftovers() == 0U);
  BOOST_TEST(replay(job) == 4U);
}

BOOST_AUTO_TEST_CASE(an_operator_can_interrupt_or_kill_a_compensation) {
  says(0, "refuse");
  give({bot(), command::interrupt, 0, job});
  BOOST_TEST(texts(0) == (lines{"no", "cancelled", "desk undone"}), boost::test_tools::per_element());

  says(1, "refuse");
  give({bot(), command::kill, storage::read_open_work(world.env->read(), bot(), job).suspended.value().id, job});
  BOOST_TEST(dead_letters().at(0).row.error == bots::killed_error);
}

BOOST_AUTO_TEST_CASE(an_undo_that_is_refused_is_listed_although_the_caller_hears_of_it) {
  says(0, "refuse twice");
  BOOST_TEST(texts(0) == lines{R"({"sentence":"no"})"}, boost::test_tools::per_element());
  BOOST_TEST(dead_letters().at(0).row.error.ends_with("a compensation may be incomplete"));
  BOOST_TEST(plan().has_value());
}

BOOST_AUTO_TEST_CASE(a_retry_that_refuses_its_signal_waits_again) {
  says(1, "open");
  fail_call("review bad");
  BOOST_TEST(texts(0).empty());
  give(plan().value().front());
  restart();
  says(0, "review good", 2 * hour_ms);
  BOOST_TEST(texts(0) == (lines{R"({"sentence":"invalid"})", "recorded"}), boost::test_tools::per_element());
  BOOST_TEST(dead_letters().empty());
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(the_sender_of_a_signal_that_fails_is_refused_by_a_drop) {
  says(1, "open");
  fail_call("review good");
  give(plan_drop(world.env->read(), bot(), dead_letters().at(0).number));
  BOOST_TEST(texts(0).at(0).find(failed_call_sentence) != std::string::npos);
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(a_cancellation_that_reaches_a_dead_letter_ends_the_first_wait_of_its_retry) {
  says(1, "open");
  fail_call("review good");
  give({bot(), command::resume, 0, reviewed});
  says(1, "cancel");
  give(plan().value().front());
  BOOST_TEST(texts(0) == lines{"recorded"}, boost::test_tools::per_element());
  BOOST_TEST(texts(1) == lines{"case undone"}, boost::test_tools::per_element());
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(a_call_that_failed_below_level_5_was_refused_and_so_needs_force) {
  outcome_stage earlier{storage::level_served_min};
  earlier.fail_call("fail");
  BOOST_TEST(earlier.texts(0).at(0) == failed_call_sentence);
  earlier.must_apply(level_raised_entry(level_newest));
  BOOST_TEST((earlier.plan().error().code == ec::not_authorized));
  earlier.give(earlier.plan({.is_forced = true}).value().front());
  BOOST_TEST(earlier.texts(0).back() == "served fail");
  BOOST_TEST(earlier.dead_letters().empty());
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::testing
