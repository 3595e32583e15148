// Checkpoints of turns that act outside: the SDK, the runner's decisions and the real apply. These cases need control
// over crashes and commits, or look into the store.
#include "actors/bots/records/mail_content.hpp"
#include "storage/views/checkpoint_rows.hpp"
#include "tests/unit/bots/sdk_stage.hpp"

#include <set>

using namespace signet;
using namespace signet::testing;

namespace {

struct effect_service {
  std::string calls;
  std::set<std::string> keys;
  bool is_down = false;
} courier_service;

void call_service(bots::context& c, const std::string& name) {
  c.effect(name, [&](const std::string& key) {
    courier_service.calls += name;
    courier_service.keys.insert(key);
    if (name == "!" && courier_service.is_down)
      throw bots::error{"down"};
    return "private result " + name;
  });
}

} // namespace

SIGNET_BOT(courier) {
  on_text([](context& c) { c.tell(c.text().starts_with('?') ? "caller" : "job", "a", c.text()); });
  actor_kind("caller").on_text([](context& c) -> dialogue {
    try {
      c.reply(co_await c.call("job", "a", c.text().substr(1), 5s));
    } catch (const call_failed&) {
      c.reply("late");
    }
  });
  actor_kind("echo").on_text([](context& c) { c.reply("echo"); });
  auto& job = actor_kind("job");
  job.attempts(1);
  job.retry_for(1h);
  job.on_timer("poll", [](context& c) { c.http("1", {.url = "https://service.invalid/1"}); });
  job.on_dead_letter([](context& c) {
    call_service(c, "u");
    call_service(c, "v");
  });
  job.on_text([](context& c) -> dialogue {
    for (const char step : std::string{c.text()})
      if (step == 'C')
        co_await c.timeout(c.all(c.sleep(1s), c.call("echo", "a", "", 3s), c.sleep(2s)), 5s);
      else if (step == 'S')
        co_await c.sleep(1s);
      else if (step == 'E')
        c.every("poll", 1s);
      else if (step == 'H')
        c.http_all({{"1", {.url = "https://service.invalid/1"}}, {"2", {.url = "https://service.invalid/2"}}});
      else if (step == 'F' && courier_service.is_down)
        throw error{"a bug"};
      else if (step == 'N' && courier_service.is_down)
        c.send(id_of_actor("nobody/here"), "refused by apply");
      else if (step != 'F' && step != 'N')
        call_service(c, {step});
    c.reply("done");
  });
}

namespace {

struct courier_stage : sdk_stage {
  explicit courier_stage(std::uint32_t level = level_newest) : sdk_stage{courier_program(), {}, 1, level} {
    courier_service = {};
  }

  const permalink job = id_of_actor("job/a");
  bool is_done() { return texts(0) == std::vector<std::string>{"done"}; }
  void restart() {
    crash();
    fetches.clear();
    start();
  }
  void work_until(std::string_view calls) {
    while (courier_service.calls != calls)
      BOOST_REQUIRE(work());
  }
  /// Runs this number of handlers and commits, and lets time pass whenever there is nothing to do.
  void work_for(int steps) {
    for (int step = 0; step < steps; ++step)
      if (!work()) {
        pass(1'000);
        feed(bot_tick{});
      }
  }
  void run_retention() {
    world.now = wall_ms{value(world.now) + 60'000};
    for (int step = 0; step < 4; ++step)
      must_apply(retention_entry({.what = retention_command::kind::step, .place = 4'096, .until = world.now}));
  }
  bool stores_results() {
    bool out = false;
    const auto txn = world.env->read();
    const auto search = [&](const auto&, const auto& row) {
      bytes raw;
      row.encode(raw);
      out = out || as_text(raw).find("private result") != std::string_view::npos;
      return !out;
    };
    storage::scan<storage::table::log>(txn, {}, search);
    storage::scan<storage::table::actor_rows>(txn, {}, search);
    storage::scan<storage::table::conversations>(txn, {}, search);
    storage::scan<storage::table::dead_letters>(txn, {}, search);
    return out;
  }
  /// Starts a job whose run stays in its host, as a handler does that uses the checkpoint socket.
  run_bot_turn hold_run() {
    program = [run = program](const bots::turn_request& request) {
      return request.begun ? throw hangs{} : run(request);
    };
    says(0, "a");
    return hosts.begin()->second.waiting.at(0);
  }
  void tick_without_commit(std::uint64_t ms) {
    now.steady = now.steady + ms;
    feed(bot_tick{});
  }
};

} // namespace

BOOST_AUTO_TEST_SUITE(checkpoints)

BOOST_AUTO_TEST_CASE(a_crash_repeats_only_the_effect_in_progress) {
  for (const auto& [before, all] : {std::pair{"a", "aabc"}, {"ab", "abbc"}, {"abc", "abcc"}}) {
    courier_stage s;
    s.say(0, "abc");
    s.work_until(before);
    s.restart();
    s.advance(1);
    BOOST_TEST(courier_service.calls == all);
    BOOST_TEST((s.is_done() && s.count_leftovers() == 0U));
    BOOST_TEST(s.replay(s.job) == 1U);
    BOOST_TEST(courier_service.calls == all);
  }
}

BOOST_FIXTURE_TEST_CASE(a_checkpoint_that_is_proposed_twice_counts_once, courier_stage) {
  say(0, "abc");
  work_until("ab");
  const auto epoch = core->picture().epoch;
  BOOST_REQUIRE(write_one(true));
  advance(10'000);
  BOOST_TEST(courier_service.calls == "abc");
  BOOST_TEST((is_done() && core->picture().epoch == epoch));
}

BOOST_FIXTURE_TEST_CASE(a_response_is_durable_before_its_group_ends, courier_stage) {
  says(0, "H");
  respond("/2");
  restart();
  advance(1);
  BOOST_TEST(fetches.size() == 1U);
  respond("/1");
  BOOST_TEST(is_done());
}

BOOST_FIXTURE_TEST_CASE(a_program_that_stores_its_whole_request_gets_no_secret, courier_stage) {
  program = [](bots::turn_request request) {
    bots::turn_result out;
    out.outside = request.outside;
    if (out.outside.empty())
      out.http = {"pay", "key", {.url = "https://service.invalid/1", .headers = {{"Authorization", "a secret"}}}};
    request.id = 0;
    BOOST_TEST(to_line(request).find("a secret") == std::string::npos);
    out.state = {true, to_bytes(as_bytes("{\"$past\":[" + to_line(request) + "]}"))};
    return out;
  };
  says(0, "");
  respond("/1");
  BOOST_TEST(row().turns == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_slow_request_does_not_skip_the_next_run_of_a_schedule, courier_stage) {
  says(0, "E", 2'500);
  respond("/1");
  BOOST_TEST(fetches.size() == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_turn_stays_given_up_once_its_dead_letter_handler_has_acted, courier_stage) {
  courier_service.is_down = true;
  say(0, "aFb");
  work_until("auv");
  courier_service.is_down = false;
  restart();
  advance(1);
  BOOST_TEST(courier_service.calls == "auvv");
  BOOST_TEST(dead_letters().at(0).row.error == "a bug");
  order(bot_order_given::kind::drop, 1);
  BOOST_TEST(count_leftovers() == 0U);
}

BOOST_FIXTURE_TEST_CASE(the_replay_of_a_dead_letter_runs_no_effect, courier_stage) {
  courier_service.is_down = true;
  says(0, "aFb");
  courier_service = {};
  BOOST_TEST(replay(job) == 1U);
  BOOST_TEST(courier_service.calls == "");
}

BOOST_FIXTURE_TEST_CASE(a_program_without_checkpoints_keeps_the_results_of_both_handlers, courier_stage) {
  program = [run = program](bots::turn_request request) {
    request.checkpoints = false;
    return run(request);
  };
  courier_service.is_down = true;
  says(0, "abFu");
  for (const bool is_down : {true, false}) {
    courier_service.is_down = is_down;
    order(bot_order_given::kind::retry, 1);
    advance(1);
  }
  BOOST_TEST(courier_service.calls == "abuvu");
  BOOST_TEST((is_done() && count_leftovers() == 0U));
}

BOOST_FIXTURE_TEST_CASE(a_turn_that_apply_refuses_keeps_its_results, courier_stage) {
  courier_service.is_down = true;
  says(0, "aN");
  BOOST_TEST(row().failures == 1U);
  courier_service.is_down = false;
  advance(10'000);
  BOOST_TEST(courier_service.calls == "a");
  BOOST_TEST((is_done() && count_leftovers() == 0U));
}

BOOST_FIXTURE_TEST_CASE(deadlines_count_from_the_end_of_a_retried_turn, courier_stage) {
  courier_service.is_down = true;
  says(0, "aFCb", 3'600'000);
  courier_service.is_down = false;
  order(bot_order_given::kind::retry, 1);
  advance(1'999);
  BOOST_TEST(texts(0).empty());
  advance(1);
  BOOST_TEST(courier_service.calls == "auvb");
  BOOST_TEST((is_done() && count_leftovers() == 0U));
}

BOOST_FIXTURE_TEST_CASE(a_turn_with_delayed_deadlines_replays, courier_stage) {
  courier_service.is_down = true;
  says(0, "a!Cb", 60'000);
  courier_service.is_down = false;
  advance(70'000);
  BOOST_TEST(is_done());
  BOOST_TEST(replay(job) == 4U);
}

BOOST_AUTO_TEST_CASE(an_erasure_deletes_the_results_of_an_actor) {
  for (const auto* script : {"ab", "aCb", "a!", "aF", "CaF", "aH"}) {
    courier_stage s;
    courier_service.is_down = true;
    s.says(0, script, 3'000);
    BOOST_TEST(s.stores_results());
    s.erase_at_once(s.people[0].id());
    s.run_retention();
    BOOST_TEST(!s.stores_results(), script);
    const auto calls = courier_service.calls;
    s.restart();
    s.advance(120'000);
    BOOST_TEST(courier_service.calls == calls);
  }
}

BOOST_FIXTURE_TEST_CASE(retention_deletes_results_only_after_their_turn, courier_stage) {
  must_apply(retention_entry({.what = retention_command::kind::rules, .node = "a", .rules = {.turns = 1}}));
  says(0, "aH");
  run_retention();
  restart();
  advance(1);
  respond("/1");
  respond("/2");
  BOOST_TEST((is_done() && stores_results()));
  run_retention();
  BOOST_TEST(!stores_results());
  BOOST_TEST(replay(job) == 0U);
  BOOST_TEST(courier_service.calls == "a");
}

// Stored data: a turn of 0.3.0 that has begun to act, and has no checkpoints.
BOOST_AUTO_TEST_CASE(a_call_that_has_acted_completes_after_an_upgrade_that_outlasts_its_deadline) {
  for (const bool has_failed : {false, true}) {
    courier_stage s{3};
    s.say(0, "");
    bot_turn caller;
    caller.user = s.people[0].id();
    caller.number = 1;
    caller.cause.position = inbox_position{1};
    const mail_head head{mail_head::kind::call, caller.number, wall_ms{value(s.now.wall) + 5'000}, caller.user};
    caller.mail.push_back({s.bot(), "job/a", head, encode_mail({"text", to_bytes(as_bytes("abc"))})});
    s.commit_by_hand(caller);

    bot_turn callee;
    callee.user = s.job;
    callee.number = 1;
    callee.cause.what = bot_cause::kind::mail;
    callee.cause.mail = s.reads.mailbox(s.job, {}, 1).at(0);
    callee.what = bot_turn::outcome::checkpoint;
    callee.marks.begun = true;
    s.commit_by_hand(callee);
    if (has_failed) {
      callee.what = bot_turn::outcome::failed;
      callee.error = "down";
      callee.outside = {{"a", to_bytes(as_bytes("private result a"))}};
      s.commit_by_hand(callee);
    }

    s.pass(10'000);
    s.must_apply(level_raised_entry(storage::level_served_min));
    s.start();
    const std::string effects = has_failed ? "bc" : "abc";
    for (int step = 0; step < 100 && courier_service.calls != effects; ++step)
      s.work_for(1);
    s.restart();
    s.advance(60'000);
    BOOST_TEST(courier_service.calls == effects + "c", "only the effect that was in progress is repeated");
    BOOST_TEST(s.replay(s.job) == 1U);
  }
}

BOOST_FIXTURE_TEST_CASE(a_cancelled_turn_does_not_wait_for_its_next_attempt, courier_stage) {
  courier_service.is_down = true;
  says(0, "a!", 600'000);
  bot_order_given cancel{bot(), bot_order_given::kind::cancel, 0, job};
  cancel.step = 2;
  BOOST_CHECK_THROW(must_apply(bot_ordered_entry(cancel)), std::runtime_error);
  cancel.step = 1;
  must_apply(bot_ordered_entry(cancel));
  courier_service.calls.clear();
  restart();
  says(0, "b");
  BOOST_TEST(courier_service.calls == "uvb");
  order(bot_order_given::kind::drop, 1);
  BOOST_TEST((is_done() && count_leftovers() == 0U));
}

BOOST_FIXTURE_TEST_CASE(the_timeout_counts_neither_finished_effects_nor_commits, courier_stage) {
  const auto run = hold_run();
  for (const auto* name : {"a", "b", "c"}) {
    advance(9'000);
    feed(bot_checkpoint_asked{run.host, run.id, {{name, ""}}});
    tick_without_commit(60'000);
    BOOST_TEST(checkpoint_answers.empty());
    settle();
    BOOST_TEST(std::exchange(checkpoint_answers, {}).at(0).is_durable);
  }
  advance(9'999);
  BOOST_TEST(row().failures == 0U);
  advance(1);
  BOOST_TEST(row().failures == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_checkpoint_without_a_usable_new_result_is_declined, courier_stage) {
  const auto run = hold_run();
  const std::string half(bot_outside_bytes_max / 2, 'x');
  feed(bot_checkpoint_asked{run.host, run.id, {{"a", half}}});
  settle();
  for (const auto& results : std::vector<std::vector<bots::outside_call>>{{}, {{"a", ""}}, {{"b", half}}}) {
    checkpoint_answers.clear();
    feed(bot_checkpoint_asked{run.host, run.id, results});
    BOOST_TEST((proposals.empty() && !checkpoint_answers.at(0).is_durable));
  }
}

BOOST_AUTO_TEST_CASE(results_of_any_size_survive_their_rows) {
  seeded_random random{1};
  for (const std::size_t size_max : {1U, 100U, 30'000U}) {
    storage::checkpoint_row written{.turn = 0xabc, .sequence = 15, .error = std::string(bot_error_bytes_max, 'e')};
    for (std::size_t size = 0; size + size_max + 8 < bot_outside_bytes_max;) {
      written.results.push_back({std::to_string(written.results.size()), bytes(random.below(size_max), 7)});
      size += written.results.back().name.size() + written.results.back().answer.size();
    }
    std::vector<bot_outside_call> read;
    for (auto sequence = written.sequence; auto& row : storage::encode_checkpoint(written, 1, {})) {
      BOOST_TEST(row.value.data.size() <= actor_content_bytes_max);
      const auto part = storage::decode_checkpoint(row).value();
      BOOST_TEST((part.turn == written.turn && part.sequence == sequence++));
      read.insert(read.end(), part.results.begin(), part.results.end());
      drop_contents(row);
      BOOST_TEST(!storage::decode_checkpoint(row));
    }
    BOOST_TEST((read == written.results));
  }
}

BOOST_AUTO_TEST_SUITE_END()
