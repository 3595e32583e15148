// Keyed actors: the SDK, the runner's decisions and the real apply, together.
#include "actors/bots/history.hpp"
#include "actors/bots/records/mail_content.hpp"
#include "net/http_grants.hpp"
#include "signet/bot.hpp"
#include "signet/difference.hpp"
#include "storage/views/level.hpp"
#include "tests/unit/bots/stage.hpp"
#include "tests/unit/sdk/stored_dialogue.hpp"

#include <boost/test/unit_test.hpp>

#include <random>

using namespace signet;
using namespace signet::testing;

const bots::program& juggler_program();

namespace {

using lines = std::vector<std::string>;
using todo = bot_order_given::kind;
const std::string could_not = R"({"sentence":"This could not be done."})";

struct juggling : stage {
  bool is_away = false;
  explicit juggling(std::uint64_t seed = 1, std::uint32_t level = level_newest)
      : stage{[this](const auto& request) { return run(request); }, juggler_program().manifest(), seed, level} {
    if (level >= storage::level_served_min)
      start();
  }
  bots::turn_result run(const bots::turn_request& request) const {
    if (const auto* mail = std::get_if<bots::actor_mail>(&request.cause);
        mail && as_text(mail->body) == "die" && !request.given_up)
      throw dies{};
    const auto result =
        run_turn(juggler_program(), bots::read_request(to_line(request)), [&](auto, const auto& key, const auto& call) {
          return is_away ? throw bots::error{"no route"} : call(key);
        });
    return read_result(to_line(result, request), request);
  }
  void says(std::size_t who, const lines& all, std::uint64_t then_ms = 5'000) {
    for (const auto& text : all)
      say(who, text);
    advance(then_ms);
  }
  std::size_t count_told(std::string_view event) const {
    return static_cast<std::size_t>(std::ranges::count(told, event, &tell_of_bot::event));
  }
  void stumble(std::mt19937& draw) {
    for (auto steps = draw() % 8; steps > 0; --steps)
      if (const auto fate = draw() % 100; fate < 2) {
        write_one(true);
        crash();
        start();
      } else if (fate < 4) {
        feed(bot_changed{});
      } else if (fate < 20) {
        write_one(fate == 4);
      } else if (!hosts.empty()) {
        run_one(hosts.begin()->first);
      }
  }
};

} // namespace

BOOST_AUTO_TEST_SUITE(keyed_actors)

BOOST_AUTO_TEST_CASE(calls_count_once_and_tables_are_a_map_whatever_crashes_and_all_replays) {
  for (std::uint32_t seed = 1; seed <= 20; ++seed) {
    juggling it{seed};
    std::mt19937 draw{seed};
    std::map<std::string, std::string> model;
    lines listed, sums;
    for (int i = 0; i < 80; ++i, it.stumble(draw)) {
      const auto key = std::to_string(draw() % 10);
      if (const auto what = draw() % 5; what < 2) {
        it.say(0, "tell a put " + key + " " + (model[key] = std::to_string(i)));
      } else if (what == 2) {
        model.erase(key);
        it.say(0, "tell a erase " + key);
      } else if (what == 3) {
        std::string text;
        for (auto [row, left] = std::pair{model.upper_bound(key), 3}; row != model.end() && left-- > 0; ++row)
          text += row->first + "=" + row->second + " ";
        listed.push_back(text + ".");
        it.say(0, "tell a list 3 " + key);
      } else {
        sums.push_back(std::to_string(sums.size() + 1));
        it.say(1, "call a call b add 1");
      }
    }
    it.advance(60'000);
    BOOST_TEST(it.texts(0) == listed);
    BOOST_TEST(it.texts(1) == sums);
    BOOST_TEST((it.row().failures == 0 && it.core->picture().conversations == 0 &&
                it.world.env->read().count(storage::table::mail::ref) == 0));
    std::size_t same = 0;
    visit_conversation(*it.world.env, it.bot(), id_of_actor("box/a"), [&](const past_turn& turn) {
      BOOST_TEST(find_difference(turn.result, it.run(turn.request)).value_or("") == "");
      return ++same > 0;
    });
    BOOST_TEST(same == 80 + sums.size());
  }
}

BOOST_AUTO_TEST_CASE(a_call_that_fails_is_refused_by_a_drop_and_the_actor_goes_on) {
  for (const std::string how : {"fail bug", "die", "misdirect", "list 9999"}) {
    juggling it;
    it.says(0, {"tell a fill 0 390", "tell a fill 390 390", "call a " + how});
    it.says(1, {"call a add 1"});
    BOOST_TEST((it.texts(0).empty() && it.texts(1) == lines{"1"}), how);
    BOOST_TEST(it.dead_letters().size() == 1U);
    it.order(todo::drop, 1);
    it.advance(1);
    BOOST_TEST(it.texts(0) == lines{could_not}, how);
    BOOST_TEST(it.world.env->read().count(storage::table::mail::ref) == 0U);
  }
}

BOOST_FIXTURE_TEST_CASE(two_that_call_each_other_at_once_are_a_ring, juggling) {
  says(0, {"tell a call b add 1", "tell b call a add 1"});
  BOOST_TEST(texts(0) == (lines{R"({"sentence":"This call would deadlock: box/b calls box/a calls box/b"})", "1"}));
  BOOST_TEST(count_told("deadlock") == 1U);
  BOOST_TEST(dead_letters().size() == 1U); // a tell has started that handler, so no caller hears of its failure
}

// Stored data: a call that a program of 0.2.0 has suspended in the state.
BOOST_AUTO_TEST_CASE(a_call_from_before_journals_is_pinned_when_the_level_rises_and_ends_once) {
  for (const bool is_late : {false, true}) {
    juggling it{1, 2};
    it.say(0, "call b add 1");
    bot_turn turn;
    turn.user = it.people[0].id();
    turn.number = 1;
    turn.cause.position = inbox_position{1};
    run_bot_turn order;
    order.user = turn.user;
    order.number = turn.number;
    order.cause = turn.cause;
    order.now = it.now.wall;
    const auto request = it.reads.request_for(order);
    const auto result = it.run(request);
    const auto& call = result.mail.at(0);
    turn.state = bot_memory{false, bots::suspended_in_state(request, result).data};
    turn.mail.push_back({it.bot(),
                         call.actor,
                         {mail_head::kind::call, call.call, call.deadline, turn.user},
                         encode_mail({call.type, call.body})});
    turn.timers.push_back({timers::program_deadline{}, call.deadline, to_bytes(as_bytes("/box/b"))});
    it.commit_by_hand(turn);

    const auto first = it.row().release;
    it.must_apply(level_raised_entry(storage::level_served_min));
    it.manifest.version = "next";
    it.deploy();
    BOOST_TEST(storage::read_pins(it.world.env->read(), it.bot()).at(first).size() == 1U);
    it.pass(is_late ? value(call.deadline) : 0);
    it.start();
    it.says(0, {"call b add 1"});
    BOOST_TEST(it.texts(0) ==
               (is_late ? lines{R"({"sentence":"There was no answer in time."})", "1"} : lines{"1", "2"}));
    BOOST_TEST((it.world.env->read().count(storage::table::invocations::ref) == 0 && it.row().failures == 0));
  }
}

BOOST_FIXTURE_TEST_CASE(erasing_a_person_repeats_no_turn_of_another, juggling) {
  settle();
  say(0, "add 1");
  say(1, "add 2");
  while (run_one(hosts.begin()->first)) {
  }
  const auto runs = ran;
  erase_at_once(people[0].id());
  advance(5'000);
  BOOST_TEST((texts(1) == lines{"2"} && ran == runs));
}

BOOST_FIXTURE_TEST_CASE(retention_deletes_the_journal_of_a_dead_letter, juggling) {
  says(0, {"call b add 0"});
  order(todo::pause, 0, id_of_actor("box/b"));
  says(0, {"tell a call b add 1"});
  must_apply(retention_entry({.what = retention_command::kind::rules, .node = "a", .rules = {.unread = 1}}));
  const auto working = program;
  program = [&](const bots::turn_request& request) {
    return request.journal.empty() ? working(request) : fails("bug");
  };
  order(todo::resume, 0, id_of_actor("box/b"));
  advance(5'000);
  BOOST_TEST((dead_letters().size() == 1 && world.env->read().count(storage::table::actor_rows::ref) == 1));
  world.now = wall_ms{value(world.now) + 5'000};
  must_apply(retention_entry({.what = retention_command::kind::step, .place = 4'096, .until = world.now}));
  BOOST_TEST(world.env->read().count(storage::table::actor_rows::ref) == 0U);
  order(todo::retry, 1);
  settle();
  BOOST_TEST(dead_letters().at(0).row.error.starts_with("the journal of this handler was deleted"));
}

BOOST_FIXTURE_TEST_CASE(who_was_just_answered_may_be_called, juggling) {
  says(0, {"call b add 0"});
  order(todo::pause, 0, id_of_actor("box/b"));
  says(0, {"tell a call b add 1"});
  says(0, {"tell b call a add 5"});
  order(todo::resume, 0, id_of_actor("box/b"));
  settle();
  BOOST_TEST((texts(0) == lines{"0", "1", "5"} && row().failures == 0));
}

BOOST_FIXTURE_TEST_CASE(a_call_that_has_not_begun_by_its_deadline_never_counts, juggling) {
  says(0, {"tell a fail bug", "hurry a add 100", "call a add 1", "add 7"});
  crash();
  start();
  order(todo::drop, 1);
  settle();
  BOOST_TEST(texts(0) == (lines{R"({"sentence":"There was no answer in time."})", "1", "7"}));
}

BOOST_FIXTURE_TEST_CASE(an_hour_of_outage_needs_no_operator_and_a_bug_beside_it_is_named_at_once, juggling) {
  is_away = true;
  say(0, "effect bank");
  say(1, "call a effect bank");
  says(2, {"fail bug"}, 0);
  BOOST_TEST((count_told("outage") == 1 && count_told("turn_failed") == 1 && core->picture().outages.at("bank") == 2));
  advance(1'800'000);
  crash();
  start();
  advance(1'800'000);
  is_away = false;
  advance(61'000);
  BOOST_TEST((texts(0) == lines{"done"} && texts(1) == lines{"done"} && texts(2) == lines{"sorry"}));
  BOOST_TEST((dead_letters().size() == 1 && count_told("dead_letter") == 1 && core->picture().outages.empty()));
  is_away = true;
  says(0, {"effect bank"}, 10'000'000);
  BOOST_TEST(texts(0).back() == "sorry");
}

BOOST_FIXTURE_TEST_CASE(a_request_is_repeated_with_its_key_after_a_crash, juggling) {
  says(0, {"http https://service.invalid/"});
  crash();
  start();
  settle();
  BOOST_TEST(fetches.at(0).wanted.key == fetches.at(1).wanted.key);
  feed(bot_fetched{fetches[1].id, bot_fetched::kind::answered, bots::to_answer({404, "no\n\nsuch"})});
  settle();
  BOOST_TEST(texts(0) == lines{"404 no\n\nsuch"});
}

BOOST_FIXTURE_TEST_CASE(erasing_a_person_blocks_no_actor_that_waits_for_their_call, juggling) {
  says(0, {"tell b fail bug", "tell a put k private", "call a call b add 5"});
  erase_at_once(people[0].id());
  order(todo::drop, 1);
  says(1, {"call a list 9", "call b add 0"});
  BOOST_TEST(texts(1) == (lines{".", "0"}));
}

BOOST_AUTO_TEST_CASE(private_addresses_need_a_grant_however_they_are_written) {
  for (const auto* address :
       {"127.0.0.9", "0.0.0.0", "10.1.2.3", "172.31.0.1", "192.168.1.1", "169.254.1.1", "100.64.0.1", "255.255.255.255",
        "::", "::1", "::ffff:10.0.0.1", "64:ff9b::a00:1", "2002:a00:1::", "fd00::1", "fe80::1"}) {
    BOOST_TEST(!http_grants{}.allows_address(address), address);
    BOOST_TEST((http_grants{{}, {normal_address(address).value()}}.allows_address(address)));
  }
  BOOST_TEST((http_grants{}.allows_address("203.0.113.7") && http_grants{}.allows_address("2001:db8:77::7")));
  BOOST_TEST(host_of_url("HTTPS://Example.COM/a?b#@c").value_or("") == "example.com:443");
  for (const auto* url :
       {"http://example.com", "https://example.com@example.org", "example.com", "file:///a", "https://a b"})
    BOOST_TEST(!host_of_url(url), url);
}

BOOST_AUTO_TEST_SUITE_END()
