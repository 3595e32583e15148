// A program runs the turn that a step causes in the handler that it already has, and the node records both together.
#include "actors/admin/invocation_details.hpp"
#include "actors/tracing/traced_turns.hpp"
#include "handler_store.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "tests/unit/bots/sdk_stage.hpp"

namespace signet::testing {
namespace {

using namespace std::chrono_literals;

/// Each word of a message is a step, unless it says otherwise. The last reply lists the results.
bots::dialogue run_words(bots::context& c) {
  std::istringstream words{std::string{c.text()}};
  std::string results;
  try {
    for (std::string word; words >> word;) {
      const auto work = [word](const std::string&) { return word; };
      if (word == "sleep")
        co_await c.sleep(1s);
      else if (word == "effect")
        c.effect("effect", work);
      else if (word == "stranger")
        c.send(permalink{{7}}, "nobody has this identity");
      else if (word == "timed")
        results += co_await c.timeout(c.run(word, work), 1h);
      else if (word == "urgent")
        results += co_await c.timeout(c.run(word, work), 30ms);
      else
        results += co_await c.run(word, work);
    }
  } catch (const bots::call_failed& failure) {
    results += failure.what();
  }
  c.reply(results);
}

const bots::program& word_program() {
  struct declaration final : bots::program {
    declaration() : program{"actor"} {
      on_text(run_words);
      attempts(1);
      on_dead_letter(skip);
    }
  };
  static const declaration declared;
  return declared;
}

std::string repeated(std::string_view words, int count) {
  std::string out;
  for (int number = 0; number < count; ++number)
    out.append(words).append(" ");
  return out;
}

struct continuing_stage : sdk_stage {
  using lines = std::vector<std::string>;
  using command = bot_order_given::kind;

  explicit continuing_stage(std::uint32_t level = level_newest) : sdk_stage{word_program(), {}, 1, level} {
    program = [this](const bots::turn_request& request) {
      replayed += request.journal.size();
      return turn_handlers.run(word_program(), bots::read_request(to_line(request)), {});
    };
  }

  /// Runs the next step, and holds back what the program has written. False: there is none.
  bool run_step() {
    advance(5);
    std::erase_if(steps, [](const run_bot_step& each) { return each.request.stop || each.request.cache->key == 0; });
    if (steps.empty())
      return false;
    const auto order = std::move(steps.front());
    steps.pop_front();
    replayed += order.request.journal.size();
    const auto take = [&](const bots::turn_result& result, const bots::turn_request& of) {
      held.push_back({order.host, read_result(to_line(result, of), of.id == 0 ? order.request : of)});
    };
    step_handlers[order.host].prepare_step(word_program(), bots::read_request(to_line(order.request)), {})({}, take);
    ran_steps += as_text(held.front().result.mail.at(0).body);
    return true;
  }
  void deliver_one() {
    BOOST_REQUIRE(!held.empty());
    feed(std::move(held.front()));
    held.pop_front();
  }
  void deliver_all() {
    while (!held.empty())
      deliver_one();
  }
  void run_steps() {
    while (run_step())
      deliver_all();
  }
  void run_to_end() {
    for (int idle = 0; idle < 2; advance(1'000)) {
      const auto before = entries;
      run_steps();
      idle = entries == before && !find_next_due(world.env->read(), bot(), now.wall) ? idle + 1 : 0;
    }
  }

  bots::handler_store turn_handlers;
  std::map<std::uint64_t, bots::handler_store> step_handlers;
  std::deque<bot_turn_ended> held;
  std::string ran_steps;
  std::size_t replayed = 0;
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(continued_steps, continuing_stage)

BOOST_AUTO_TEST_CASE(a_step_and_its_turn_are_one_turn_that_can_be_replayed) {
  says(0, "a b timed c");
  run_steps();
  BOOST_TEST(texts(0) == lines{"abtimedc"});
  BOOST_TEST(row().turns == 5U);
  BOOST_TEST(ran == 1U);
  BOOST_TEST(replayed == 1U);
  BOOST_TEST(count_leftovers() == 0U);
  BOOST_TEST(replay(people[0].id()) == 5U);
}

BOOST_AUTO_TEST_CASE(a_step_takes_at_most_15_row_writes_and_700_bytes_of_log) {
  says(0, "reserve charge ship notify");
  run_step();
  deliver_all();
  settle();
  std::size_t writes = 0;
  world.env->on_write([&](storage::table_ref, bytes_view) { ++writes; });
  world.commit();
  run_step();
  deliver_all();
  BOOST_REQUIRE(proposals.size() == 1U);
  settle();
  world.env->on_write({});
  BOOST_TEST(writes > 0U);
  BOOST_TEST(writes <= 15U);
  const auto txn = world.env->read();
  BOOST_TEST(txn.last_with_prefix(storage::table::log::ref, {}).value().value.size() <= 700U);
}

BOOST_AUTO_TEST_CASE(a_quick_step_waits_only_briefly_for_those_of_other_actors) {
  for (std::size_t who = 0; who < 3; ++who)
    says(who, "a b c");
  for (int number = 0; number < 3; ++number) {
    run_step();
    held.front().result.continued_ms = 0;
    deliver_all();
  }
  run_step();
  held.front().result.continued_ms = 0;
  deliver_all();
  BOOST_TEST(proposals.empty());
  const auto before = entries;
  advance(bot_rules{}.step_outcome_delay_ms);
  BOOST_TEST(entries == before + 1);
}

BOOST_AUTO_TEST_CASE(below_level_5_no_turn_is_offered_and_the_journal_continues_afterwards) {
  continuing_stage s{4};
  s.says(0, "a b c d");
  for (int number = 0; number < 2; ++number) {
    s.run_step();
    BOOST_TEST(s.held.size() == 1U);
    s.deliver_all();
  }
  s.advance(5);
  s.must_apply(level_raised_entry(level_newest));
  s.run_steps();
  BOOST_TEST(s.texts(0) == lines{"abcd"});
  BOOST_TEST(s.row().turns == 8U);
  BOOST_TEST(s.replay(s.people[0].id()) == 5U);
}

BOOST_AUTO_TEST_CASE(the_two_copies_of_a_handler_catch_up_with_each_other) {
  says(0, repeated("a b sleep", 50));
  run_to_end();
  BOOST_TEST(texts(0).at(0).size() == 100U);
  BOOST_TEST(replayed <= 151U);
}

BOOST_AUTO_TEST_CASE(a_handler_that_hangs_does_not_repeat_its_step) {
  says(0, "a b");
  run_step();
  const auto host = held.front().host;
  deliver_one();
  held.clear();
  advance(100);
  BOOST_TEST(row().turns == 3U);
  run_steps();
  BOOST_TEST(ran_steps == "ab");
  BOOST_TEST(texts(0) == lines{"ab"});
  advance(6'000);
  BOOST_TEST(!hosts.contains(host));
}

BOOST_AUTO_TEST_CASE(a_handler_that_ends_the_process_does_not_repeat_its_step) {
  says(0, "a b");
  run_step();
  deliver_one();
  feed(bot_host_ended{std::exchange(held, {}).front().host, "it died"});
  run_to_end();
  BOOST_TEST(ran_steps == "ab");
  BOOST_TEST(texts(0) == lines{"ab"});
}

BOOST_AUTO_TEST_CASE(a_turn_with_an_effect_runs_in_the_usual_way_and_is_offered_ever_less_often) {
  says(0, repeated("a effect", 30));
  std::size_t continued = 0;
  while (run_step()) {
    continued += held.size() - 1;
    deliver_all();
  }
  BOOST_TEST(ran_steps == std::string(30, 'a'));
  BOOST_TEST(texts(0) == lines{ran_steps});
  BOOST_TEST(continued == 4U);
}

BOOST_AUTO_TEST_CASE(a_pause_discards_the_turn_and_keeps_the_step) {
  says(0, "a");
  run_step();
  order(command::pause);
  deliver_all();
  advance(1'000);
  BOOST_TEST(texts(0).empty());
  order(command::resume);
  run_steps();
  BOOST_TEST(ran_steps == "a");
  BOOST_TEST(texts(0) == lines{"a"});
}

BOOST_AUTO_TEST_CASE(a_cancellation_is_not_overtaken_by_the_next_step) {
  says(0, "a b c");
  run_step();
  deliver_all();
  order(command::cancel, 0, people[0].id());
  run_steps();
  BOOST_TEST(ran_steps == "a");
  BOOST_TEST(texts(0) == lines{"aThe invocation was cancelled."});
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(a_cancellation_does_not_overtake_a_step_whose_turn_is_slow) {
  says(0, "a b");
  run_step();
  deliver_one();
  held.clear();
  order(command::cancel, 0, people[0].id());
  run_steps();
  BOOST_TEST(ran_steps == "a");
  BOOST_TEST(texts(0) == lines{"aThe invocation was cancelled."});
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(a_deadline_does_not_overtake_a_step_whose_turn_is_slow) {
  says(0, "urgent");
  run_step();
  deliver_one();
  held.clear();
  advance(100);
  BOOST_TEST(texts(0) == lines{"urgent"});
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(a_kill_discards_the_turn_and_a_drop_leaves_nothing) {
  says(0, "a b c");
  run_step();
  deliver_all();
  run_step();
  order(command::kill, 1, people[0].id());
  deliver_all();
  run_steps();
  BOOST_REQUIRE(dead_letters().size() == 1U);
  order(command::drop, dead_letters().front().number);
  run_steps();
  BOOST_TEST(ran_steps == "ab");
  BOOST_TEST(texts(0).empty());
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(a_move_discards_the_turn_and_the_next_step_runs_on_the_other_release) {
  says(0, "a b c");
  run_step();
  deliver_all();
  run_step();
  manifest.version = "2";
  const auto release = deploy();
  order(command::move, value(release));
  deliver_all();
  run_step();
  BOOST_TEST(value(hosts.at(held.front().host).release) == value(release));
  deliver_all();
  run_steps();
  BOOST_TEST(ran_steps == "abc");
  BOOST_TEST(texts(0) == lines{"abc"});
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_CASE(a_turn_whose_answer_is_lost_counts_once) {
  says(0, "a b c");
  while (run_step()) {
    deliver_all();
    BOOST_REQUIRE(write_one(true));
    advance(200);
  }
  BOOST_TEST(ran_steps == "abc");
  BOOST_TEST(texts(0) == lines{"abc"});
  BOOST_TEST(row().turns == 4U);
}

BOOST_AUTO_TEST_CASE(a_refused_message_fails_the_turn_and_keeps_the_step) {
  says(0, "a stranger b");
  run_steps();
  BOOST_TEST(ran_steps == "a");
  BOOST_TEST(dead_letters().size() == 1U);
  BOOST_TEST(dead_letters().at(0).row.cause.timer.is<timers::step_outcome>());
}

BOOST_AUTO_TEST_CASE(a_time_that_is_not_ours_discards_the_turn) {
  says(0, "a");
  run_step();
  held.front().result.continued_ms = 60'000;
  deliver_all();
  run_steps();
  BOOST_TEST(row().turns == 3U);
  BOOST_TEST(texts(0) == lines{"a"});
}

BOOST_AUTO_TEST_CASE(a_new_leader_continues_with_the_step_in_progress) {
  says(0, "a b c d");
  for (int number = 0; number < 2; ++number) {
    run_step();
    deliver_all();
  }
  run_step();
  held.clear();
  crash();
  step_handlers.clear();
  start();
  run_steps();
  BOOST_TEST(ran_steps == "abccd");
  BOOST_TEST(texts(0) == lines{"abcd"});
}

BOOST_AUTO_TEST_CASE(a_late_outcome_is_not_taken_for_a_later_step_of_the_same_timer) {
  says(0, "a b c");
  run_step();
  const auto late = std::exchange(held, {});
  auto first_runner = std::move(core);
  const auto first_hosts = std::exchange(hosts, {});
  step_handlers.clear();
  start();
  run_step();
  deliver_all();
  settle();
  steps.clear();
  core = std::move(first_runner);
  hosts = first_hosts;
  step_handlers.clear();
  lead(true);
  held = late;
  deliver_all();
  run_steps();
  BOOST_TEST(texts(0) == lines{"abc"});
}

BOOST_AUTO_TEST_CASE(an_operator_sees_the_name_of_the_current_step_and_of_its_failure) {
  says(0, "a b c");
  run_step();
  deliver_all();
  run_step();
  const auto describe = [&] { return describe_invocation(world.env->read(), {bot(), people[0].id()}).value(); };
  BOOST_TEST(describe().waits_for.at(0) == "step b");
  held.resize(1);
  held.front().result.error = "away";
  deliver_all();
  settle();
  BOOST_TEST(describe().waits_for.at(0) == "step b");
  BOOST_TEST(describe().attempts == 1U);
  run_to_end();
  BOOST_TEST(texts(0) == lines{"abc"});
}

BOOST_AUTO_TEST_CASE(a_trace_shows_each_step_and_each_turn) {
  says(0, "a b c");
  run_steps();
  const auto txn = world.env->read();
  admin::invocations::trace_search search;
  link origin;
  for (auto index = value(storage::read_applied(txn).index); index > 0; --index) {
    search.records.push_back(index);
    const auto record = storage::read_past(txn, log_index{index});
    if (const auto* committed = std::get_if<committed_content>(&record.entry.what))
      origin = committed->turns.front().trace_of_children().origin;
  }
  std::string labels;
  for (const auto& turn : read_traced_turns(txn, trace_filter::parse(origin.hex()).value(), search).all)
    labels += turn.row.label + "; ";
  BOOST_TEST(labels == "message; step a; result of a step; step b; result of a step; step c; result of a step; ");
}

BOOST_AUTO_TEST_CASE(an_erasure_discards_the_turn_and_leaves_nothing) {
  says(0, "a b c");
  run_step();
  deliver_all();
  run_step();
  erase_at_once(people[0].id());
  deliver_all();
  feed(bot_changed{});
  run_steps();
  BOOST_TEST(ran_steps == "ab");
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::testing
