#include "signet/bot.hpp"
#include "signet/dialogue.capnp.h"
#include "tests/unit/sdk/things.capnp.h"
#include "tests/unit/sdk/turns.hpp"

#include <boost/test/unit_test.hpp>

#include <set>

using namespace signet;
using namespace signet::bots;
using namespace std::chrono_literals;

const program& echo_program();

SIGNET_BOT(many_things) {
  version("3");
  attempts(7);
  on_dead_letter(skip);
  on<things::PersonalInfo>([](auto& c, auto info) {
    c.validate(info.getAge() >= 18, "You must be of age.");
    c.reply(std::string{"Hello "} + info.getFirstName().cStr());
  });
  on_text([](context& c) {
    const auto said = c.text();
    if (said == "ask")
      c.ask<things::PersonalInfo>("Who are you?");
    else if (said == "verdict")
      c.reply<things::Verdict>([](auto verdict) { verdict.setScore(5); });
    else if (said == "verify")
      c.verify(c.message().link, "by eye");
    else if (said == "remind")
      c.remind("later", 25h, "you wanted this");
    else if (said == "wrong timer")
      c.remind("layter", 1ms);
    else if (said == "fail")
      throw error{"no luck"};
    else if (said == "std")
      throw std::out_of_range{"at"};
    else if (said == "odd")
      throw 5;
    else if (said == "refuse late") {
      c.reply("first");
      c.state<things::Counter>().setSum(9);
      c.cancel("later");
      c.effect("kept", [] { return "answer"; });
      c.refuse("No.");
    } else if (said == "large")
      c.reply(std::string(message_bytes_max + 1, 'x'));
  });
  on_timer("later", [](auto& c) { c.reply(c.text()); });
  on_message([](auto& c) { c.reply("a " + c.message().type + "?"); });
}

SIGNET_BOT(plain) {}

namespace {

turn_result say(const program& to, std::string_view text) { return run_turn(to, request_for(text_message(text))); }
turn_result say(std::string_view text) { return say(many_things_program(), text); }

turn_result show(std::string_view type, std::string_view body, std::string_view content_type = "") {
  auto message = text_message(body);
  message.type = type;
  message.content_type = content_type;
  return run_turn(many_things_program(), request_for(message));
}

std::string only_text(const turn_result& result) {
  BOOST_TEST(result.error.value_or("") == "");
  BOOST_REQUIRE_EQUAL(result.messages.size(), 1u);
  return std::string{as_text(result.messages.front().body)};
}

} // namespace

BOOST_AUTO_TEST_SUITE(bot)

BOOST_AUTO_TEST_CASE(the_shortest_bot_answers_with_the_same_text) {
  const auto result = say(echo_program(), "hello");
  BOOST_TEST(only_text(result) == "hello");
  const auto& sent = result.messages.front();
  const auto came = text_message("hello");
  BOOST_TEST((sent.to == someone(0xa1) && sent.reply_to == came.link && sent.thread == came.thread));
  BOOST_TEST(sent.type == "text");
  BOOST_TEST(!result.state);
  BOOST_TEST(echo_program().manifest().name == "echo");
  BOOST_TEST(!echo_program().manifest().wants_presence);
}

BOOST_AUTO_TEST_CASE(what_nobody_takes_is_refused) {
  BOOST_TEST(only_text(say(plain_program(), "hello")) == R"({"sentence":"This bot takes no message of the type text."})");
}

BOOST_AUTO_TEST_CASE(a_typed_object_reaches_its_handler_from_json_and_from_capnp) {
  BOOST_TEST(only_text(show("PersonalInfo", R"({"firstName":"Ann","age":30})", content_type_json)) == "Hello Ann");
  BOOST_TEST(only_text(show("PersonalInfo", R"({"firstName":"Ann","age":30,"new":1})")) == "Hello Ann");
  any_object info;
  auto builder = info.build<things::PersonalInfo>();
  builder.setFirstName("Bo");
  builder.setAge(18);
  const auto body = write_object(info, type_of<things::PersonalInfo>(), content_type_capnp);
  BOOST_TEST(only_text(show("PersonalInfo", as_text(body), content_type_capnp)) == "Hello Bo");
  BOOST_TEST(only_text(show("PersonalInfo", as_text(body))) == "Hello Bo");
  BOOST_TEST(only_text(show("Picture", "")) == "a Picture?");
}

BOOST_AUTO_TEST_CASE(an_object_that_cannot_be_read_is_refused_and_no_failure) {
  for (const auto* body : {"{", "", "{\"firstName\":\"\xff\"}", "{\"age\":\"old\"}", "\0\0\0\0\0\0\0", "[1]", "{\"age\":1e99}"}) {
    const auto result = show("PersonalInfo", body);
    BOOST_TEST(result.messages.at(0).type == "Refusal");
    BOOST_TEST(only_text(result).find("What you have sent as PersonalInfo cannot be read.") != std::string::npos);
  }
  std::string pointer_beyond(8, '\0');
  pointer_beyond[6] = 5;
  BOOST_TEST(show("PersonalInfo", pointer_beyond).messages.at(0).type == "Refusal");
}

BOOST_AUTO_TEST_CASE(a_refusal_is_all_that_counts_of_its_run_but_the_answers_from_outside) {
  BOOST_TEST(only_text(show("PersonalInfo", R"({"age":3})")) == R"({"sentence":"You must be of age."})");
  const auto result = say("refuse late");
  BOOST_TEST(only_text(result) == R"({"sentence":"No."})");
  BOOST_TEST(!result.state);
  BOOST_TEST(result.timers.empty());
  BOOST_TEST((result.outside == std::vector<outside_call>{{"kept", "answer"}}));
}

BOOST_AUTO_TEST_CASE(asking_for_an_object_tells_a_client_what_form_to_show) {
  const auto result = say("ask");
  BOOST_TEST(result.messages.at(0).type == "Ask");
  BOOST_TEST(result.messages.at(0).content_type == "application/json");
  BOOST_TEST(only_text(result) ==
             R"({"type":"PersonalInfo","question":"Who are you?","fields":[{"name":"firstName","kind":"text"},)"
             R"({"name":"lastName","kind":"text"},{"name":"age","kind":"number"},)"
             R"({"name":"likes","kind":"choice","choices":["red","green"]}]})");
}

BOOST_AUTO_TEST_CASE(who_writes_capnp_is_answered_in_capnp) {
  auto message = text_message("verdict");
  message.content_type = content_type_capnp;
  const auto result = run_turn(many_things_program(), request_for(message));
  const auto& sent = result.messages.at(0);
  BOOST_TEST(sent.content_type == "application/capnp");
  auto verdict = read_object(sent.body, type_of<things::Verdict>(), sent.content_type);
  BOOST_REQUIRE(verdict);
  BOOST_TEST(verdict->read<things::Verdict>().getScore() == 5);
  BOOST_TEST(only_text(say("verdict")) == R"({"score":"5"})");
}

BOOST_AUTO_TEST_CASE(a_verification_names_the_message_that_was_checked) {
  const auto result = say("verify");
  BOOST_TEST(result.messages.at(0).type == "Verification");
  BOOST_TEST(only_text(result) == R"({"what":")" + text_message("").link.hex() + R"(","how":"by eye"})");
}

BOOST_AUTO_TEST_CASE(a_reminder_is_a_timer_and_brings_its_payload) {
  const auto result = say("remind");
  BOOST_REQUIRE_EQUAL(result.timers.size(), 1u);
  const auto& timer = result.timers.front();
  BOOST_TEST(timer.name == "later");
  BOOST_TEST(value(*timer.due) == value(request_for(text_message("")).now) + 25 * 3600 * 1000);
  const auto fired = run_turn(many_things_program(), request_for(timer_fired{timer.name, *timer.due, timer.payload}));
  BOOST_TEST(only_text(fired) == "you wanted this");
  BOOST_TEST(fired.messages.front().reply_to.is_zero());
}

BOOST_AUTO_TEST_CASE(a_timer_that_nobody_handles_is_an_error_when_it_is_set_and_when_it_fires) {
  BOOST_TEST(say("wrong timer").error.value() == "this bot has no on_timer for \"layter\"");
  BOOST_TEST(run_turn(plain_program(), request_for(timer_fired{"old", wall_ms{1}, {}})).error.value() ==
             "this bot has no on_timer for \"old\"");
}

BOOST_AUTO_TEST_CASE(a_failure_is_told_in_one_sentence_and_quotes_no_foreign_text) {
  BOOST_TEST(say("fail").error.value() == "no luck");
  BOOST_TEST(say("std").error.value() == "std::out_of_range: at");
  BOOST_TEST(say("odd").error.value() == "int");
  BOOST_TEST(say("large").error.value() ==
             "bytes of one message: 194561, and 194560 are allowed; split it, or send it with c.reply_file");
}

BOOST_AUTO_TEST_CASE(the_manifest_is_what_the_block_says) {
  const auto& manifest = many_things_program().manifest();
  BOOST_TEST(manifest.version == "3");
  BOOST_TEST(manifest.attempts_max == 7u);
  BOOST_TEST(!manifest.pause_on_dead_letter);
}

BOOST_AUTO_TEST_CASE(a_bot_that_contradicts_itself_is_refused_when_it_is_declared) {
  struct twice final : program {
    twice() : program{"twice"} {
      on_text([](auto&) {});
      on_text([](auto&) {});
    }
  };
  struct badly_named final : program {
    badly_named() : program{"Badly named"} {}
  };
  struct too_parallel final : program {
    too_parallel() : program{"too_parallel"} { parallel(65); }
  };
  BOOST_CHECK_THROW(twice{}, std::logic_error);
  BOOST_CHECK_THROW(badly_named{}, std::invalid_argument);
  BOOST_CHECK_THROW(too_parallel{}, std::invalid_argument);
}

BOOST_AUTO_TEST_CASE(random_numbers_follow_from_the_seed_and_are_fair) {
  randomness one{std::array<std::uint8_t, 32>{1}}, same{std::array<std::uint8_t, 32>{1}}, other{std::array<std::uint8_t, 32>{2}};
  std::set<std::uint64_t> seen;
  std::array<int, 6> dice{};
  for (int i = 0; i < 6000; ++i) {
    const auto number = one();
    BOOST_REQUIRE_EQUAL(number, same());
    BOOST_REQUIRE(number != other());
    seen.insert(number);
    ++dice[other.below(6)];
  }
  BOOST_TEST(seen.size() == 6000u);
  for (const auto count : dice)
    BOOST_TEST((count > 850 && count < 1150));
  BOOST_CHECK_THROW(one.below(0), error);
}

BOOST_AUTO_TEST_SUITE_END()
