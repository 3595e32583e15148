// Whose turn is next, what is tried again, what is written: the runner's decisions against the real apply.
#include "tests/unit/bots/stage.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace signet::testing;
using bots::turn_request;
using bots::turn_result;

namespace {

turn_result echo(const turn_request& request) { return replies(request, {text_of(request)}); }
std::vector<std::string> list(std::initializer_list<const char*> texts) { return {texts.begin(), texts.end()}; }

/// Answers "COUNT SUM", and remembers both.
turn_result count(const turn_request& request) {
  std::uint64_t count = 0, sum = 0;
  if (!request.state.data.empty())
    std::sscanf(std::string{as_text(request.state.data)}.c_str(), "%lu %lu", &count, &sum);
  sum += std::stoull(text_of(request));
  const auto said = std::to_string(++count) + " " + std::to_string(sum);
  auto out = replies(request, {said});
  out.state = bots::state_value{false, to_bytes(as_bytes(said))};
  return out;
}

/// "hang" never ends, "slow" takes 200 ms, all else none.
struct slow_program {
  const moment* clock = nullptr;             ///< of the stage
  std::map<std::uint64_t, steady_ms> begun;  ///< slow turns
  turn_result operator()(const turn_request& request) {
    const auto text = text_of(request);
    if (text == "hang" || (text == "slow" && clock->steady < begun.try_emplace(request.id, clock->steady).first->second + 200))
      throw hangs{};
    return echo(request);
  }
};

} // namespace

BOOST_AUTO_TEST_SUITE(bot_core)

BOOST_AUTO_TEST_CASE(a_bot_answers_who_writes_before_and_after_it_starts) {
  stage s{echo};
  s.say(0, "before");
  s.start();
  s.settle();
  s.say(0, "after");
  s.say(1, "me too");
  s.settle();
  BOOST_TEST(s.texts(0) == list({"before", "after"}), boost::test_tools::per_element());
  BOOST_TEST(s.texts(1) == list({"me too"}), boost::test_tools::per_element());
  BOOST_TEST(s.row().turns == 3U);
}

BOOST_AUTO_TEST_CASE(it_rests_on_nodes_that_do_not_lead) {
  stage s{echo};
  s.start();
  s.settle();
  s.lead(false);
  s.say(0, "hello");
  s.settle();
  BOOST_TEST(s.texts(0).empty());
  BOOST_TEST(s.hosts.empty());
  s.lead(true);
  s.settle();
  BOOST_TEST(s.texts(0) == list({"hello"}), boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(many_messages_of_many_people_become_few_entries_in_order) {
  stage s{count};
  s.start();
  s.settle();
  const auto before = s.entries;
  for (int i = 0; i < 20; ++i)
    for (std::size_t who = 0; who < 3; ++who)
      s.say(who, std::to_string(who + 1));
  const auto said = s.entries;
  s.settle();
  BOOST_TEST(said == before + 60);
  BOOST_TEST(s.entries - said < 10U);
  for (std::size_t who = 0; who < 3; ++who) {
    const auto got = s.texts(who);
    BOOST_REQUIRE_EQUAL(got.size(), 20U);
    for (std::size_t i = 0; i < 20; ++i)
      BOOST_TEST(got[i] == std::to_string(i + 1) + " " + std::to_string((i + 1) * (who + 1)));
  }
}

BOOST_AUTO_TEST_CASE(a_batch_of_messages_is_handled_one_by_one) {
  stage s{echo};
  s.start();
  s.say(0, "again", 300);
  s.settle();
  BOOST_TEST(s.texts(0).size() == 300U);
  BOOST_TEST(s.conversation(0).turn == 300U);
}

BOOST_AUTO_TEST_CASE(no_more_than_the_program_can_take_runs_at_once) {
  bots::program_manifest says;
  says.parallel = 1;
  stage s{echo, says};
  for (int i = 0; i < 40; ++i) {
    s.people.push_back(s.world.join());
    s.world.commit();
  }
  for (std::size_t who = 0; who < s.people.size(); ++who)
    s.say(who, "hello");
  s.start();
  s.settle();
  BOOST_TEST(s.row().turns == 43U);
  BOOST_TEST(s.most_at_once == 32U);
}

// ---- failures --------------------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_failed_attempt_is_durable_before_the_next_one_and_the_last_becomes_a_dead_letter) {
  std::vector<std::uint32_t> noted;  // what stood in the log when the handler ran
  stage* at = nullptr;
  stage s{[&](const turn_request& request) {
    if (text_of(request) != "poison")
      return echo(request);
    noted.push_back(at->conversation(0).attempts);
    BOOST_TEST(request.attempt == noted.size());
    return fails("cannot");
  }};
  at = &s;
  s.start();
  s.say(0, "before");
  s.say(0, "poison");
  s.say(0, "after");
  s.say(1, "hello");
  s.advance(120'000);
  BOOST_TEST(noted == (std::vector<std::uint32_t>{0, 1, 2, 3, 4}), boost::test_tools::per_element());
  BOOST_TEST(s.texts(0) == list({"before"}), boost::test_tools::per_element());  // that conversation waits for the operator
  BOOST_TEST(s.texts(1) == list({"hello"}), boost::test_tools::per_element());   // the others do not
  const auto dead = s.dead_letters();
  BOOST_REQUIRE_EQUAL(dead.size(), 1U);
  BOOST_TEST(dead[0].row.attempts == 5U);
  BOOST_TEST(dead[0].row.error == "cannot");
  BOOST_TEST(s.core->picture().last_failure == "cannot");
  BOOST_TEST(s.core->picture().last_cause == "a handler failed");  // what programs say may hold what users wrote
  BOOST_TEST((s.conversation(0).status == storage::conversation_status::stopped));
}

BOOST_AUTO_TEST_CASE(a_bot_that_skips_goes_on_after_a_dead_letter) {
  bots::program_manifest says;
  says.attempts_max = 2;
  says.pause_on_dead_letter = false;
  stage s{[](const turn_request& request) { return text_of(request) == "poison" ? fails("cannot") : echo(request); }, says};
  s.start();
  s.say(0, "before");
  s.say(0, "poison");
  s.say(0, "after");
  s.advance(10'000);
  BOOST_TEST(s.texts(0) == list({"before", "after"}), boost::test_tools::per_element());
  BOOST_TEST(s.dead_letters().size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_dead_letter_is_tried_again_when_the_operator_says_so_and_then_its_conversation_goes_on) {
  bool mended = false;
  bots::program_manifest says;
  says.attempts_max = 1;
  stage s{[&](const turn_request& request) { return text_of(request) == "poison" && !mended ? fails("cannot") : echo(request); }, says};
  s.start();
  s.say(0, "poison");
  s.say(0, "after");
  s.advance(1'000);
  BOOST_REQUIRE_EQUAL(s.dead_letters().size(), 1U);
  mended = true;
  s.order(bot_order_given::kind::retry, s.dead_letters()[0].number);
  s.advance(1'000);
  BOOST_TEST(s.texts(0) == list({"poison", "after"}), boost::test_tools::per_element());
  BOOST_TEST(s.dead_letters().empty());
}

BOOST_AUTO_TEST_CASE(a_retry_that_fails_leaves_a_dead_letter_and_a_dropped_one_lets_its_conversation_go_on) {
  bots::program_manifest says;
  says.attempts_max = 1;
  stage s{[](const turn_request& request) { return text_of(request) == "poison" ? fails("cannot") : echo(request); }, says};
  s.start();
  s.say(0, "poison");
  s.say(0, "after");
  s.advance(1'000);
  s.order(bot_order_given::kind::retry, s.dead_letters().at(0).number);
  s.advance(60'000);
  BOOST_REQUIRE_EQUAL(s.dead_letters().size(), 1U);
  BOOST_TEST(s.texts(0).empty());
  s.order(bot_order_given::kind::drop, s.dead_letters()[0].number);
  s.advance(1'000);
  BOOST_TEST(s.texts(0) == list({"after"}), boost::test_tools::per_element());
  BOOST_TEST(s.dead_letters().empty());
}

BOOST_AUTO_TEST_CASE(a_failure_that_passes_costs_waiting_and_nothing_else) {
  int tries = 0;
  stage s{[&](const turn_request& request) { return text_of(request) == "shaky" && ++tries < 4 ? fails("not now") : echo(request); }};
  s.start();
  for (const char* text : {"a", "shaky", "b"})
    s.say(0, text);
  s.settle();
  BOOST_TEST(tries == 1);  // it waits before it tries again
  s.advance(199);
  BOOST_TEST(tries == 1);
  s.advance(10'000);
  BOOST_TEST(s.texts(0) == list({"a", "shaky", "b"}), boost::test_tools::per_element());
  BOOST_TEST(s.dead_letters().empty());
}

BOOST_AUTO_TEST_CASE(answers_from_outside_are_kept_for_the_next_attempt) {
  int calls = 0;
  stage s{[&](const turn_request& request) {
    auto out = echo(request);
    out.outside = request.outside;
    if (out.outside.empty())
      out.outside.push_back({"pay", std::to_string(++calls)});
    if (request.attempt < 3)
      out.error = "not now";
    return out;
  }};
  s.start();
  s.say(0, "buy");
  s.advance(10'000);
  BOOST_TEST(s.texts(0) == list({"buy"}), boost::test_tools::per_element());
  BOOST_TEST(calls == 1);
}

BOOST_AUTO_TEST_CASE(a_dead_letter_that_is_tried_again_knows_what_was_done_outside) {
  int calls = 0;
  bool mended = false;
  bots::program_manifest says;
  says.attempts_max = 2;
  stage s{[&](const turn_request& request) {
    auto out = echo(request);
    out.outside = request.outside;
    if (out.outside.empty())
      out.outside.push_back({"pay", std::to_string(++calls)});
    if (!mended)
      out.error = "cannot";
    return out;
  }, says};
  s.start();
  s.say(0, "buy");
  s.advance(10'000);
  mended = true;
  s.order(bot_order_given::kind::retry, s.dead_letters().at(0).number);
  s.advance(10'000);
  BOOST_TEST(s.texts(0) == list({"buy"}), boost::test_tools::per_element());
  BOOST_TEST(calls == 1);
}

BOOST_AUTO_TEST_CASE(a_message_that_the_log_refuses_is_a_failure_of_its_turn_alone) {
  bots::program_manifest says;
  says.attempts_max = 2;
  stage s{[](const turn_request& request) {
    auto out = echo(request);
    if (text_of(request) == "bad")
      out.messages[0].to.raw.fill(0x77);  // nobody
    return out;
  }, says};
  s.start();
  s.say(0, "good");
  s.say(1, "bad");
  s.say(2, "good");
  s.advance(10'000);
  BOOST_TEST(s.texts(0) == list({"good"}), boost::test_tools::per_element());
  BOOST_TEST(s.texts(2) == list({"good"}), boost::test_tools::per_element());
  BOOST_TEST(s.texts(1).empty());
  BOOST_TEST(s.dead_letters().size() == 1U);
}

// ---- processes -------------------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_message_that_kills_the_process_is_found_among_the_innocent) {
  bots::program_manifest says;
  says.attempts_max = 3;
  stage s{[](const turn_request& request) {
    if (text_of(request) == "kill")
      throw dies{};
    return echo(request);
  }, says};
  for (int i = 0; i < 10; ++i) {
    s.people.push_back(s.world.join());
    s.world.commit();
  }
  for (std::size_t who = 0; who < s.people.size(); ++who)
    s.say(who, who == 6 ? "kill" : "hello");
  s.start();
  s.advance(60'000);
  for (std::size_t who = 0; who < s.people.size(); ++who)
    BOOST_TEST(s.texts(who).size() == (who == 6 ? 0U : 1U));
  const auto dead = s.dead_letters();
  BOOST_REQUIRE_EQUAL(dead.size(), 1U);
  BOOST_TEST((dead[0].row.user == s.people[6].id()));
  BOOST_TEST(dead[0].row.attempts == 3U);
  BOOST_TEST(s.row().failures == 3U);
}

BOOST_AUTO_TEST_CASE(a_handler_that_never_ends_loses_its_process_and_is_to_blame_alone) {
  bots::program_manifest says;
  says.attempts_max = 2;
  says.turn_timeout_ms = 500;
  stage s{[](const turn_request& request) {
    if (text_of(request) == "hang")
      throw hangs{};
    return echo(request);
  }, says};
  s.start();
  s.say(0, "hang");
  s.say(1, "hello");
  s.say(2, "hello");
  s.advance(60'000);
  BOOST_TEST(s.texts(1).size() == 1U);
  BOOST_TEST(s.texts(2).size() == 1U);
  BOOST_REQUIRE_EQUAL(s.dead_letters().size(), 1U);
  BOOST_TEST(s.dead_letters()[0].row.error == "it took longer than 500 ms");
}

BOOST_AUTO_TEST_CASE(poison_after_poison_runs_only_where_the_brake_is_on_and_nobody_else_waits) {
  bots::program_manifest says;
  says.attempts_max = 2;
  says.turn_timeout_ms = 500;
  stage s{[](const turn_request& request) {
    if (text_of(request) == "hang")
      throw hangs{};
    return echo(request);
  }, says};
  for (int i = 0; i < 20; ++i) {
    s.people.push_back(s.world.join());
    s.world.commit();
  }
  s.start();
  for (std::size_t who = 3; who < s.people.size(); ++who)
    s.say(who, "hang");
  s.advance(10'000);  // whoever was at work with them in one process is found innocent
  std::size_t at_full_speed = 0, braked = 0;
  for (int tenth = 0; tenth < 200; ++tenth) {
    if (tenth % 50 == 0)
      s.say(0, "hello");
    s.advance(100);
    for (const auto& [id, host] : s.hosts)
      (host.suspects ? braked : at_full_speed) += host.waiting.size();
  }
  BOOST_TEST(s.texts(0).size() == 4U);
  BOOST_TEST(braked > 0U);
  BOOST_TEST(at_full_speed == 0U);
  s.advance(600'000);
  BOOST_TEST(s.dead_letters().size() == 20U);
}

BOOST_AUTO_TEST_CASE(after_a_turn_that_never_ended_a_slow_one_begins_anew_with_all_its_time_and_no_blame) {
  bots::program_manifest says;
  says.attempts_max = 2;
  says.turn_timeout_ms = 500;
  says.pause_on_dead_letter = false;
  slow_program program;
  stage s{std::ref(program), says};
  program.clock = &s.now;
  const auto pass = [&](int ms) {
    for (int i = 0; i < ms; i += 10)
      s.advance(10);
  };
  s.start();
  s.say(0, "slow");
  pass(300);
  BOOST_TEST(program.begun.size() == 1U);
  s.say(1, "hang");
  pass(3'000);
  BOOST_TEST(s.dead_letters().size() == 1U);
  s.say(0, "slow");
  s.say(2, "hello");
  pass(3'000);
  BOOST_TEST(program.begun.size() == 2U);  // others took as long before: nothing is wrong with it
  s.crash();
  s.start();
  s.say(1, "hang");
  pass(1'000);
  s.say(0, "slow");
  s.say(2, "hello");
  pass(3'000);
  BOOST_TEST(program.begun.size() == 4U);
  BOOST_TEST(s.texts(0).size() == 3U);
  BOOST_TEST(s.texts(2).size() == 2U);
  BOOST_TEST(s.row().failures == 4U);  // each hang twice
}

BOOST_AUTO_TEST_CASE(who_has_used_up_all_memory_runs_apart_from_others_from_then_on) {
  bots::program_manifest says;
  std::vector<std::string> why{"std::runtime_error: no", "std::bad_alloc: no memory is left"};
  for (const std::size_t hosts : {1U, 2U}) {
    stage s{[&](const turn_request&) { return fails(why[hosts - 1]); }, says};
    s.start();
    s.say(0, "hello");
    s.advance(1'000);
    BOOST_TEST(s.row().failures > 1U);
    BOOST_TEST(s.hosts.size() == hosts);
  }
}

BOOST_AUTO_TEST_CASE(who_waits_behind_a_turn_that_never_ends_is_not_taken_for_it) {
  bots::program_manifest says;
  says.attempts_max = 5;
  says.turn_timeout_ms = 1'000;
  stage s{[](const turn_request& request) {
    if (text_of(request) == "hang")
      throw hangs{};
    return echo(request);
  }, says};
  bot_rules rules;
  rules.wary_ms = 500;
  s.start(rules);
  s.say(0, "hang");
  s.advance(1'800);  // it has begun anew in the ward, where it will be overdue
  s.say(1, "hang");
  s.advance(650);
  s.say(2, "hello");  // has less time than the one in front of it
  s.advance(600);
  BOOST_TEST(s.conversation(1).attempts == 1U);
  BOOST_TEST(s.texts(2).size() == 1U);
}

BOOST_AUTO_TEST_CASE(once_a_process_was_lost_who_keeps_a_core_busy_begins_anew_in_the_ward_without_blame) {
  bots::program_manifest says;
  says.attempts_max = 5;
  for (const bool incident : {false, true}) {
    bool sick = true;
    stage s{[&](const turn_request& request) {
      if (text_of(request) == "crash" && std::exchange(sick, false))
        throw dies{};
      if (text_of(request) == "busy")
        throw hangs{};
      return echo(request);
    }, says};
    s.start();
    if (incident)
      s.say(1, "crash");
    s.advance(1'000);
    s.say(0, "busy");
    s.say(2, "hello");
    s.settle();
    const auto turn_of_the_busy_one = [&](bool suspects) -> const run_bot_turn* {
      for (const auto& [id, host] : s.hosts)
        if (host.suspects == suspects && !host.waiting.empty())
          return &host.waiting.front();
      return nullptr;
    };
    const auto* turn = turn_of_the_busy_one(false);
    BOOST_REQUIRE(turn != nullptr);
    BOOST_TEST((turn->cpu_ms_max > 0) == incident);
    s.feed(bot_host_overdrawn{turn->host});
    s.advance(500);
    BOOST_TEST(s.texts(2).size() == (incident ? 1U : 0U));
    BOOST_TEST(s.conversation(0).attempts == 0U);
    turn = turn_of_the_busy_one(incident);
    BOOST_REQUIRE(turn != nullptr);
    BOOST_TEST(turn->cpu_ms_max == 0U);
  }
}

BOOST_AUTO_TEST_CASE(a_slow_turn_does_not_wait_for_all_the_poison_in_the_ward) {
  bots::program_manifest says;
  says.attempts_max = 5;
  says.turn_timeout_ms = 1'000;
  slow_program program;
  stage s{std::ref(program), says};
  program.clock = &s.now;
  for (int i = 0; i < 10; ++i) {
    s.people.push_back(s.world.join());
    s.world.commit();
  }
  s.start();
  for (std::size_t who = 1; who < s.people.size(); ++who)
    s.say(who, "hang");
  s.advance(90'000);  // each has failed
  s.say(0, "slow");
  for (int i = 0; i < 1'500 && s.texts(0).empty(); ++i)
    s.advance(10);
  BOOST_TEST(s.texts(0).size() == 1U);
}

BOOST_AUTO_TEST_CASE(in_the_ward_a_turn_that_is_held_gives_way_once_to_who_has_not_failed) {
  bots::program_manifest says;
  says.attempts_max = 5;
  says.turn_timeout_ms = 1'000;
  bool cured = false;
  stage s{[&](const turn_request& request) {
    if (text_of(request) == "hang" || (text_of(request) == "busy" && !cured))
      throw hangs{};
    return echo(request);
  }, says};
  const auto in_ward = [&]() -> const stage::process* {
    const auto found = std::find_if(s.hosts.begin(), s.hosts.end(), [](const auto& host) { return host.second.suspects; });
    return found == s.hosts.end() || found->second.waiting.empty() ? nullptr : &found->second;
  };
  const auto hold = [&](int tenths) {  // as the brake does
    for (int i = 0; i < tenths; ++i) {
      if (const auto* ward = in_ward())
        s.feed(bot_host_starved{ward->waiting.front().host, 90});
      s.advance(100);
    }
  };
  s.start();
  s.say(1, "hang");
  s.advance(1'300);  // it has failed once, and is tried again in the ward
  hold(10);
  BOOST_REQUIRE(in_ward() != nullptr);
  BOOST_TEST(s.conversation(1).attempts == 1U);
  s.say(0, "busy");
  s.settle();
  for (const auto& [id, host] : std::map{s.hosts})
    if (!host.suspects)
      s.feed(bot_host_overdrawn{id});  // so it has to begin anew in the ward, where it will do
  cured = true;
  hold(30);
  BOOST_TEST(s.texts(0).size() == 1U);
  BOOST_TEST(s.conversation(1).attempts == 1U);
  s.say(2, "busy");
  hold(150);
  BOOST_TEST(s.conversation(1).attempts == 2U);  // the second time it comes to its end
}

BOOST_AUTO_TEST_CASE(a_slow_turn_that_may_call_others_never_begins_anew_by_itself) {
  bots::program_manifest says;
  says.attempts_max = 1;
  says.turn_timeout_ms = 500;
  says.network = true;
  slow_program program;
  stage s{std::ref(program), says};
  program.clock = &s.now;
  s.start();
  s.say(0, "hang");
  s.advance(600);
  s.say(1, "slow");
  for (int i = 0; i < 30; ++i)
    s.advance(10);
  BOOST_TEST(program.begun.size() == 1U);
  BOOST_TEST(s.texts(1).size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_handler_whose_process_gets_no_core_has_more_time_but_not_without_end) {
  bots::program_manifest says;
  says.attempts_max = 1;
  says.turn_timeout_ms = 500;
  stage s{[](const turn_request&) -> turn_result { throw hangs{}; }, says};
  s.start();
  s.say(0, "hello");
  const auto starve = [&](int times) {
    for (int i = 0; i < times; ++i) {
      s.feed(bot_host_starved{s.hosts.begin()->first, 100});
      s.advance(100);
    }
  };
  starve(90);
  BOOST_TEST(s.dead_letters().empty());
  starve(20);
  BOOST_TEST(s.dead_letters().size() == 1U);
}

BOOST_AUTO_TEST_CASE(the_start_of_a_process_takes_none_of_the_time_of_its_first_turn) {
  bots::program_manifest says;
  says.attempts_max = 1;
  says.turn_timeout_ms = 500;
  stage s{[](const turn_request&) -> turn_result { throw hangs{}; }, says};
  s.start();
  s.say(0, "hello");
  s.settle();
  for (int i = 0; i < 600; ++i) {
    s.feed(bot_host_starved{s.hosts.begin()->first, 100, true});
    s.advance(100);
  }
  s.advance(400);
  BOOST_TEST(s.dead_letters().empty());
  s.advance(200);
  BOOST_TEST(s.dead_letters().size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_program_that_cannot_start_is_tried_with_longer_and_longer_pauses) {
  stage s{echo};
  s.start();
  s.settle();
  std::size_t started = 0;
  for (int second = 0; second < 100; ++second) {
    for (const auto& [id, each] : std::map{s.hosts}) {
      s.hosts.erase(id);
      ++started;
      s.feed(bot_host_ended{id, "exit code 1"});
    }
    s.advance(1'000);
  }
  BOOST_TEST(started > 5U);
  BOOST_TEST(started < 30U);
  BOOST_TEST(s.core->picture().last_failure == "exit code 1");
  BOOST_TEST(s.core->picture().last_cause == "exit code 1");
}

BOOST_AUTO_TEST_CASE(a_program_that_never_starts_costs_no_message_and_the_next_release_starts_at_once) {
  stage s{echo};
  s.start();
  s.settle();
  const auto lose_all = [&] {
    for (const auto& [id, each] : std::map{s.hosts}) {
      s.hosts.erase(id);
      s.feed(bot_host_ended{id, "exit code 1", false});
    }
  };
  s.feed(bot_woken{});
  s.must_apply(batch_entry(s.world.batch(s.people[0], s.bot(), 1, "hello").serialised));
  s.feed(bot_woken{});
  for (int i = 0; i < 3'000; ++i) {
    lose_all();
    if (s.wake != never)
      s.now = {std::max(s.now.steady, s.wake), s.now.wall};
    s.feed(bot_tick{});
    while (s.write_one()) {}
  }
  BOOST_TEST(s.row().failures == 0U);
  BOOST_TEST(s.core->picture().last_failure == "exit code 1");
  lose_all();
  s.manifest.version = "2";
  s.deploy();
  s.feed(bot_changed{});
  s.settle();  // without any time going by
  BOOST_TEST(s.texts(0) == list({"hello"}), boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(results_that_are_not_durable_yet_are_bounded_in_bytes) {
  const std::string much(180'000, 'x');
  stage s{[&](const turn_request& request) { return replies(request, {much, much}); }};
  s.start();
  s.settle();
  s.say(0, "go on", 300);
  while (!s.hosts.empty() && s.run_one(s.hosts.begin()->first)) {}  // the log does not answer
  BOOST_TEST(s.core->picture().unwritten > 10U);
  BOOST_TEST(s.core->picture().unwritten < 40U);
}

// ---- who is there ----------------------------------------------------------------------------------------------------

/// Says what it hears of its users.
turn_result doorman(const turn_request& request) {
  const auto* changed = std::get_if<bots::presence_changed>(&request.cause);
  return changed ? replies(request, {changed->online ? "online" : "offline"}) : echo(request);
}
bots::program_manifest wants_presence(const char* version = "1") {
  bots::program_manifest out;
  out.wants_presence = true;
  out.version = version;
  return out;
}

BOOST_AUTO_TEST_CASE(each_coming_and_going_is_told_once_whatever_is_lost_or_killed) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    BOOST_TEST_CONTEXT("seed " << seed) {
      seeded_random chance{seed};
      auto says = wants_presence();
      says.attempts_max = 100;
      stage s{[&](const turn_request& request) { return chance.below(10) == 0 ? fails("bad luck") : doorman(request); }, says, seed};
      s.start();
      s.attach(0, "phone");
      s.say(0, "hello");
      s.advance(60'000);
      std::vector<std::string> expected{"hello"};
      std::set<std::string> there{"phone"};
      for (int step = 0; step < 200; ++step) {
        const auto client = chance.below(2) == 0 ? "phone" : "tablet";
        const bool was_there = !there.empty();
        switch (chance.below(9)) {
          case 0: s.attach(0, client); there.insert(client); break;  // also in place of one that stands
          case 1: s.detach(0, client); there.erase(client); break;
          case 2: s.crash(); s.start(); break;
          case 3: s.write_one(true); break;
          case 4: s.lead(false); s.lead(true); break;
          default: s.work();
        }
        if (was_there == there.empty())
          expected.push_back(there.empty() ? "offline" : "online");
        if (step % 30 == 0)
          s.advance(600'000);
      }
      s.advance(600'000);
      BOOST_TEST(s.texts(0) == expected, boost::test_tools::per_element());
    }
  }
}

BOOST_AUTO_TEST_CASE(who_has_gone_before_the_first_turn_is_told_to_be_offline) {
  stage s{doorman, wants_presence()};
  s.attach(0, "phone");
  s.say(0, "hello");
  s.detach(0, "phone");
  s.start();
  s.settle();
  BOOST_TEST(s.texts(0) == list({"hello", "offline"}), boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(a_version_that_wants_to_know_hears_what_changes_from_then_on) {
  stage s{doorman};
  s.start();
  s.attach(0, "phone");
  s.say(0, "hello");
  s.settle();
  s.detach(0, "phone");
  s.attach(0, "phone");
  s.settle();
  const auto deploy = [&](const bots::program_manifest& says) {
    s.manifest = says;
    s.manifest.name = "actor";
    s.deploy();
    s.feed(bot_changed{});
    s.settle();
  };
  deploy(wants_presence("2"));
  BOOST_TEST(s.texts(0) == list({"hello"}), boost::test_tools::per_element());
  s.detach(0, "phone");
  s.settle();
  BOOST_TEST(s.texts(0) == list({"hello", "offline"}), boost::test_tools::per_element());
  s.order(bot_order_given::kind::pause);
  s.attach(0, "phone");  // not told, and of no use after the next version
  deploy({});
  s.order(bot_order_given::kind::resume);
  s.detach(0, "phone");
  deploy(wants_presence("4"));
  s.attach(0, "phone");
  s.settle();
  BOOST_TEST(s.texts(0) == list({"hello", "offline", "online"}), boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(after_a_long_pause_a_bot_hears_where_a_user_is_and_not_each_time_he_was_there) {
  for (const int times : {3, 8, 40}) {
    stage s{doorman, wants_presence()};
    s.start();
    s.attach(0, "phone");
    s.say(0, "hello");
    s.settle();
    s.order(bot_order_given::kind::pause);
    for (int i = 0; i < times; ++i) {
      s.detach(0, "phone");
      s.attach(0, "phone");
    }
    s.detach(0, "phone");
    s.order(bot_order_given::kind::resume);
    s.settle();
    BOOST_TEST(s.texts(0).back() == "offline");
    BOOST_TEST(s.texts(0).size() == (times < 8 ? 2U + 2U * static_cast<unsigned>(times) : 2U));
    s.attach(0, "phone");
    s.settle();
    BOOST_TEST(s.texts(0).back() == "online");
  }
}

BOOST_AUTO_TEST_CASE(turns_do_not_leave_a_wake_up_each_behind) {
  stage s{echo};
  s.start();
  s.settle();
  std::size_t ordered = 0;
  for (int i = 0; i < 50; ++i) {
    s.now = {s.now.steady + 1, wall_ms{value(s.now.wall) + 1}};
    s.wake = never;
    s.say(0, "hello");
    ordered += s.wake != never;
    s.settle();
  }
  BOOST_TEST(ordered <= 1U);
}

BOOST_AUTO_TEST_CASE(another_release_takes_over_between_two_turns) {
  stage s{echo};
  s.start();
  s.settle();
  s.say(0, "old");
  const auto old_host = s.hosts.begin()->first;
  s.program = [](const turn_request& request) { return replies(request, {"new " + text_of(request)}); };
  s.manifest.version = "2";
  const auto release = s.deploy();
  s.feed(bot_changed{});
  BOOST_TEST(s.hosts.size() == 2U);  // what has begun ends where it began
  s.say(0, "text");
  s.settle();
  BOOST_TEST(s.texts(0) == list({"new old", "new text"}), boost::test_tools::per_element());
  BOOST_TEST(!s.hosts.contains(old_host));
  BOOST_TEST((s.hosts.begin()->second.release == release));
  s.order(bot_order_given::kind::release, value(storage::read_releases(s.world.env->read(), s.bot()).front().index));
  s.settle();
  BOOST_TEST((s.hosts.begin()->second.release < release));
}

// ---- the operator ----------------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(messages_wait_while_a_bot_or_a_conversation_is_paused) {
  stage s{echo};
  s.start();
  s.settle();
  s.order(bot_order_given::kind::pause, 0, s.people[0].id());
  s.say(0, "one");
  s.say(1, "two");
  s.settle();
  BOOST_TEST(s.texts(0).empty());
  BOOST_TEST(s.texts(1) == list({"two"}), boost::test_tools::per_element());
  s.order(bot_order_given::kind::resume, 0, s.people[0].id());
  s.settle();
  BOOST_TEST(s.texts(0) == list({"one"}), boost::test_tools::per_element());
  s.order(bot_order_given::kind::pause);
  s.say(0, "three");
  s.advance(10'000);
  BOOST_TEST(s.texts(0).size() == 1U);
  s.order(bot_order_given::kind::resume);
  s.settle();
  BOOST_TEST(s.texts(0).size() == 2U);
}

BOOST_AUTO_TEST_CASE(a_pause_lets_the_turns_at_work_end_and_calls_nothing_twice) {
  for (const bool of_one : {false, true}) {
    BOOST_TEST_CONTEXT((of_one ? "one conversation" : "the whole bot")) {
      int calls = 0;
      stage s{[&](const turn_request& request) {
        auto out = echo(request);
        out.outside = {{"pay", std::to_string(++calls)}};
        return out;
      }};
      s.start();
      s.settle();
      const auto epoch = s.row().epoch;
      s.say(0, "one");  // its handler is at work
      s.say(0, "two");
      s.say(1, "other");
      const auto whom = of_one ? s.people[0].id() : permalink{};
      s.order(bot_order_given::kind::pause, 0, whom);
      s.advance(60'000);
      BOOST_TEST(s.texts(0) == list({"one"}), boost::test_tools::per_element());
      BOOST_TEST(s.texts(1) == list({"other"}), boost::test_tools::per_element());
      BOOST_TEST(calls == 2);
      s.order(bot_order_given::kind::resume, 0, whom);
      s.advance(60'000);
      BOOST_TEST(s.texts(0) == list({"one", "two"}), boost::test_tools::per_element());
      BOOST_TEST(calls == 3);
      BOOST_TEST(s.row().epoch == epoch);
    }
  }
}

BOOST_AUTO_TEST_CASE(a_turn_that_fails_during_a_pause_is_tried_again_after_it) {
  int tries = 0;
  stage s{[&](const turn_request& request) { return ++tries == 1 ? fails("not now") : echo(request); }};
  s.start();
  s.settle();
  s.say(0, "one");
  s.order(bot_order_given::kind::pause, 0, s.people[0].id());
  s.advance(60'000);
  BOOST_TEST(tries == 1);
  BOOST_TEST(s.conversation(0).attempts == 1U);
  s.order(bot_order_given::kind::resume, 0, s.people[0].id());
  s.advance(60'000);
  BOOST_TEST(s.texts(0) == list({"one"}), boost::test_tools::per_element());
}

// ---- timers ----------------------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(timers_fire_once_when_they_are_due_also_after_a_crash) {
  stage s{[](const turn_request& request) {
    if (const auto* timer = std::get_if<bots::timer_fired>(&request.cause))
      return replies(request, {timer->name + " " + std::string{as_text(timer->payload)}});
    turn_result out;
    const auto text = text_of(request);
    if (text == "cancel")
      out.timers.push_back({"tea", std::nullopt, {}});
    else
      out.timers.push_back({"tea", wall_ms{value(request.now) + std::stoull(text)}, to_bytes(as_bytes(text))});
    return out;
  }};
  s.start();
  s.say(0, "5000");
  s.say(1, "1000");
  s.say(1, "7000");  // in place of the first
  s.say(2, "5000");
  s.say(2, "cancel");
  s.advance(4'900);
  BOOST_TEST(s.texts(0).empty());
  s.advance(200);
  BOOST_TEST(s.texts(0) == list({"tea 5000"}), boost::test_tools::per_element());
  s.crash();
  s.start();
  s.advance(100'000);
  BOOST_TEST(s.texts(0).size() == 1U);
  BOOST_TEST(s.texts(1) == list({"tea 7000"}), boost::test_tools::per_element());
  BOOST_TEST(s.texts(2).empty());
}

BOOST_AUTO_TEST_CASE(a_machine_that_has_slept_fires_its_timers_as_soon_as_it_is_awake) {
  stage s{[](const turn_request& request) {
    if (std::get_if<bots::timer_fired>(&request.cause))
      return replies(request, {"tea"});
    turn_result out;
    out.timers.push_back({"tea", wall_ms{value(request.now) + 8 * 3'600'000}, {}});
    return out;
  }};
  s.start();
  s.say(0, "in eight hours");
  s.advance(60'000);
  s.now.wall = wall_ms{value(s.now.wall) + 8 * 3'600'000};  // the steady clock stood meanwhile
  s.advance(30'000);
  BOOST_TEST(s.texts(0) == list({"tea"}), boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(a_timer_that_a_turn_takes_away_does_not_fire_behind_it) {
  std::vector<std::string> fired;
  stage s{[&](const turn_request& request) {
    turn_result out;
    if (const auto* timer = std::get_if<bots::timer_fired>(&request.cause))
      fired.push_back(timer->name);
    else
      out.timers.push_back({"tea", text_of(request) == "set" ? std::optional{wall_ms{value(request.now) + 100}} : std::nullopt, {}});
    return out;
  }};
  s.start();
  s.say(0, "set");
  s.settle();
  const auto epoch = s.row().epoch;
  s.now = {s.now.steady + 200, wall_ms{value(s.now.wall) + 200}};
  s.say(0, "cancel");
  s.advance(60'000);
  BOOST_TEST(fired.empty());
  BOOST_TEST(s.row().epoch == epoch);  // nothing was refused
  BOOST_TEST(s.row().turns == 2U);
}

BOOST_AUTO_TEST_CASE(a_thousand_timers_of_one_moment_fire_once_each) {
  stage s{[](const turn_request& request) {
    if (const auto* timer = std::get_if<bots::timer_fired>(&request.cause))
      return replies(request, {timer->name});
    turn_result out;
    for (int i = 0; i < 250; ++i)
      out.timers.push_back({text_of(request) + " " + std::to_string(i), wall_ms{3'000'000}, {}});
    return out;
  }};
  s.start();
  for (const char* text : {"a", "b", "c", "d"})
    s.say(0, text);
  s.advance(2'000'000);
  const auto got = s.texts(0);
  BOOST_TEST(got.size() == 1'000U);
  BOOST_TEST(std::set(got.begin(), got.end()).size() == 1'000U);
}

// ---- the log ---------------------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(without_an_answer_the_identical_bytes_are_proposed_again) {
  stage s{count};
  s.start();
  s.settle();
  s.say(0, "5");
  while (s.proposals.empty())
    BOOST_REQUIRE(s.work());
  const auto first = *s.proposals.front().entry;
  s.write_one(true);  // it is in the log, and nobody says so
  s.say(0, "7");
  s.settle();
  BOOST_TEST(s.core->picture().in_doubt == 1U);
  while (s.proposals.empty()) {
    BOOST_REQUIRE(s.wake != never);
    s.now.steady = s.wake;
    s.wake = never;
    s.feed(bot_tick{});
  }
  BOOST_TEST(*s.proposals.front().entry == first);
  s.settle();
  BOOST_TEST(s.texts(0) == list({"1 5", "2 12"}), boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(what_an_older_epoch_proposes_changes_nothing) {
  stage s{count};
  s.start();
  s.settle();
  s.say(0, "5");
  while (s.proposals.empty())
    BOOST_REQUIRE(s.work());
  const auto late = s.proposals.front();
  auto older = std::move(s.core);
  s.crash();
  s.start();  // on another node
  s.settle();
  BOOST_TEST(s.texts(0) == list({"1 5"}), boost::test_tools::per_element());
  const auto answer = s.world.apply(*late.entry);
  s.world.commit();
  BOOST_TEST((answer.code == ec::taken_over));
  entry_result told;
  told.code = answer.code;
  BOOST_TEST(older->step(bot_answered{late.number, told}, s.now).size() == 1U);  // to wake up later
  BOOST_TEST(older->picture().phase == "displaced");
  BOOST_TEST(s.texts(0).size() == 1U);
}

BOOST_AUTO_TEST_CASE(sums_are_exact_whatever_is_lost_or_killed) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    BOOST_TEST_CONTEXT("seed " << seed) {
      seeded_random chance{seed};
      bots::program_manifest says;
      says.parallel = 1 + static_cast<std::uint32_t>(chance.below(3));
      says.turn_timeout_ms = 100;
      says.attempts_max = 100;
      stage s{[&](const turn_request& request) {
        const auto fate = chance.below(100);
        if (fate < 5)
          throw dies{};
        if (fate < 8)
          throw hangs{};
        return fate < 12 ? fails("bad luck") : count(request);
      }, says, seed};
      std::size_t said[3] = {};
      s.start();
      for (int step = 0; step < 300; ++step) {
        switch (chance.below(12)) {
          case 0: case 1: case 2: {
            const auto who = chance.below(3);
            const auto n = 1 + chance.below(4);
            said[who] += n;
            s.say(who, "1", n);
            break;
          }
          case 3: s.crash(); s.start(); break;
          case 4: s.write_one(true); break;
          case 5: s.advance(chance.below(2'000)); break;
          case 6: s.lead(false); s.lead(true); break;
          default: s.work();
        }
      }
      s.advance(3'600'000);
      for (std::size_t who = 0; who < 3; ++who) {
        const auto got = s.texts(who);
        BOOST_REQUIRE_EQUAL(got.size(), said[who]);
        for (std::size_t i = 0; i < got.size(); ++i)
          BOOST_REQUIRE_EQUAL(got[i], std::to_string(i + 1) + " " + std::to_string(i + 1));
      }
      BOOST_TEST(s.dead_letters().empty());
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()
