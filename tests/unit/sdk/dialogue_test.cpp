// Stored data: dialogues that programs of 0.1.0 and 0.2.0 have suspended in the state, and that continue there.
#include "signet/bot.hpp"
#include "tests/unit/sdk/stored_dialogue.hpp"
#include "tests/unit/sdk/things.capnp.h"
#include "tests/unit/sdk/turns.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace signet::bots;
using namespace std::chrono_literals;

const program& plain_program();

namespace {

int paid = 0;

} // namespace

SIGNET_BOT(form) {
  on_text([](context& c) -> dialogue {
    const std::string hello{c.text()};
    const auto began = c.now();
    const auto dice = c.random()();
    auto counter = c.state<things::Counter>();
    counter.setCount(counter.getCount() + 1);
    c.remind("later", 24h);
    const auto person = co_await c.ask<things::PersonalInfo>("Who are you?");
    c.validate(person.getAge() >= 18, "You must be of age.");
    const auto bill = c.effect("pay", [] { return std::to_string(++paid); });
    c.send(someone(9), "paid");
    c.state<things::Counter>().setSum(c.state<things::Counter>().getCount() * 10);
    const auto city = co_await c.ask("Where do you live?");
    auto state = c.state<things::Counter>();
    c.reply(hello + " " + person.getFirstName().cStr() + " of " + std::string{city} + ", bill " + bill + ", " +
            std::to_string(state.getCount()) + " " + std::to_string(state.getSum()) + ", " +
            std::to_string((c.now() - began).count()) + " ms, " + (dice == c.random()() ? "same" : "other"));
  });
  on_timer("later", [](context& c) { c.reply("still there?"); });
  on<things::Verdict>([](context& c, auto) { c.forget(); });
}

// What has become of `form` in later versions.
SIGNET_BOT(form_asks_otherwise) {
  on_text([](context& c) -> dialogue { co_await c.ask<things::Verdict>("How was it?"); });
}
SIGNET_BOT(form_ends) {
  on_text([](context& c) { c.reply("hello"); });
}
SIGNET_BOT(form_pays_first) {
  on_text([](context& c) -> dialogue {
    c.effect("pay first", [] { return std::to_string(++paid); });
    co_await c.ask<things::PersonalInfo>("Who are you?");
  });
}
SIGNET_BOT(form_is_strict) {
  on_text([](context& c) -> dialogue {
    c.validate(c.text() != "Hello", "Good day to you.");
    co_await c.ask<things::PersonalInfo>("Who are you?");
  });
}
SIGNET_BOT(form_looks) {
  on_text([](context& c) -> dialogue {
    co_await c.ask("One?");
    co_await c.ask("Two?");
  });
}
SIGNET_BOT(form_looks_2) {
  on_text([](context& c) -> dialogue {
    c.state<things::Counter>();
    co_await c.ask("One?");
  });
}

SIGNET_BOT(writes_too_late) {
  on_text([](context& c) -> dialogue {
    auto counter = c.state<things::Counter>();
    counter.setSum(1);
    const auto answer = co_await c.ask("More?");
    if (answer == "yes")
      counter.setSum(2);
    c.reply(std::to_string(c.state<things::Counter>().getSum()));
  });
}

SIGNET_BOT(never_ends) {
  on_text([](context& c) -> dialogue {
    for (int i = 1;; ++i)
      co_await c.ask(std::to_string(i));
  });
}

SIGNET_BOT(begins_with_an_object) {
  on<things::PersonalInfo>([](context& c, auto person) -> dialogue {
    const auto verdict = co_await c.ask<things::Verdict>("And?");
    c.reply(std::string{person.getFirstName().cStr()} + " " + std::to_string(verdict.getScore()));
    throw bots::error{"at the end"};
  });
}

namespace {

/// One user; keeps state as a node does, and each turn has a time and a seed of its own.
struct user {
  const program* with;
  state_value state;
  std::uint64_t number = 0;

  turn_result happens(turn_cause cause) {
    auto request = request_for(std::move(cause));
    request.number = ++number;
    request.now = wall_ms{1'700'000'000'000 + number * 1000};
    request.seed.fill(static_cast<std::uint8_t>(number));
    request.state = state;
    auto result = run_turn(*with, request);
    if (result.journal && result.journal->what == journal_update::kind::suspend)
      result.state = suspended_in_state(request, result);
    if (result.state && !result.error)
      state = *result.state;
    return result;
  }
  turn_result says(std::string_view text) { return happens(text_message(text)); }
  turn_result shows(std::string_view type, std::string_view body) {
    auto message = text_message(body);
    message.type = type;
    return happens(message);
  }
  turn_result is(std::string_view name, int age = 30) {
    return shows("PersonalInfo", R"({"firstName":")" + std::string{name} + R"(","age":)" + std::to_string(age) + "}");
  }
};

std::string last_text(const turn_result& result) {
  BOOST_TEST(result.error.value_or("") == "");
  return result.messages.empty() ? "" : std::string{as_text(result.messages.back().body)};
}

} // namespace

BOOST_AUTO_TEST_SUITE(dialogues)

BOOST_AUTO_TEST_CASE(a_handler_waits_for_answers_and_goes_on_as_if_it_had_never_ended) {
  paid = 0;
  user ann{&form_program(), {}};
  const auto first = ann.says("Hello");
  BOOST_TEST(first.messages.at(0).type == "Ask");
  BOOST_TEST(first.timers.size() == 1u);

  const auto second = ann.is("Ann");
  BOOST_TEST(last_text(second) == "Where do you live?");
  BOOST_TEST(second.messages.size() == 2u);  // none of the first turn
  BOOST_TEST(second.timers.empty());
  BOOST_TEST((second.outside == std::vector<outside_call>{{"pay", "1"}}));

  const auto third = ann.says("Oslo");
  BOOST_TEST(last_text(third) == "Hello Ann of Oslo, bill 1, 1 10, 2000 ms, other");
  BOOST_TEST(third.messages.size() == 1u);
  BOOST_TEST(third.outside.empty());
  BOOST_TEST(paid == 1);

  // It has ended: only the state is left, and the next text begins anew.
  BOOST_TEST(ann.state.data.size() < 100u);
  BOOST_TEST(ann.says("Hi").messages.at(0).type == "Ask");
  ann.is("Ann");
  BOOST_TEST(last_text(ann.says("Rome")) == "Hi Ann of Rome, bill 2, 2 20, 2000 ms, other");
}

BOOST_AUTO_TEST_CASE(a_dialogue_keeps_neither_the_id_of_a_request_nor_a_setting) {
  user ann{&never_ends_program(), {}};
  ann.says("Hello");
  auto request = request_for(text_message("one"));
  request.state = ann.state;
  const auto first = run_turn(never_ends_program(), request);
  ++request.id;
  request.config = {{"token", "hush"}};
  BOOST_TEST((run_turn(never_ends_program(), request).state == first.state.value()));
}

BOOST_AUTO_TEST_CASE(an_operator_is_shown_what_a_dialogue_waits_for) {
  user ann{&form_program(), {}};
  ann.says("Hello");
  BOOST_TEST(show_state(ann.state.data) == R"({"type":"Counter","fields":{"sum":"0","count":1},"waits_for":"PersonalInfo"})");
}

BOOST_AUTO_TEST_CASE(what_is_refused_is_waited_for_again) {
  user bo{&form_program(), {}};
  bo.says("Hello");
  const auto before = bo.state;
  BOOST_TEST(last_text(bo.is("Bo", 3)) == R"({"sentence":"You must be of age."})");
  BOOST_TEST(last_text(bo.shows("PersonalInfo", "{")).find("cannot be read") != std::string::npos);
  BOOST_TEST((bo.state == before));
  BOOST_TEST(last_text(bo.is("Bo")) == "Where do you live?");
}

BOOST_AUTO_TEST_CASE(what_is_not_waited_for_finds_its_handler_and_the_dialogue_goes_on) {
  user cy{&form_program(), {}};
  cy.says("Hello");
  BOOST_TEST(last_text(cy.happens(timer_fired{"later", wall_ms{1}, {}})) == "still there?");
  BOOST_TEST(last_text(cy.is("Cy")) == "Where do you live?");
  cy.shows("Verdict", "{}");  // forgets all
  BOOST_TEST(cy.state.data.empty());
  BOOST_TEST(cy.says("Oslo").messages.at(0).type == "Ask");
  BOOST_TEST(cy.says("Hello again").messages.at(0).type == "Ask");  // another dialogue in its place
  BOOST_TEST(last_text(cy.is("Cy")) == "Where do you live?");
  BOOST_TEST(last_text(cy.says("Rome")).starts_with("Hello again Cy of Rome"));
}

BOOST_AUTO_TEST_CASE(a_changed_program_that_does_not_go_on_is_named_with_the_place) {
  const auto why = [](const program& next, const program& begun_by = form_program()) {
    user ann{&begun_by, {}};
    ann.says("Hello");
    ann.with = &next;
    const auto result = begun_by.manifest().name == "form" ? ann.is("Ann") : ann.says("Ann");
    BOOST_TEST(result.messages.empty());
    BOOST_TEST(result.id == 7u);
    const auto error = result.error.value_or("");
    BOOST_TEST(error.starts_with("this version of the bot cannot resume a suspended handler: "));
    return error.substr(error.find(": ") + 2);
  };
  paid = 0;
  BOOST_TEST(why(form_asks_otherwise_program()) == "where PersonalInfo was asked for, it asks for Verdict");
  BOOST_TEST(why(form_ends_program()) == "where PersonalInfo was asked for, it ends");
  BOOST_TEST(why(plain_program()) == "where PersonalInfo was asked for, it refuses what was taken");
  BOOST_TEST(why(form_pays_first_program()) ==
             "where PersonalInfo was asked for, it makes an outside call that was not made then");
  BOOST_TEST(why(form_is_strict_program()) == "where PersonalInfo was asked for, it refuses what was taken");
  BOOST_TEST(why(form_looks_2_program(), form_looks_program()) == "where text was asked for, it looks at its state");
  BOOST_TEST(paid == 0);
}

BOOST_AUTO_TEST_CASE(writing_to_the_state_of_a_turn_that_is_over_is_an_error) {
  user ann{&writes_too_late_program(), {}};
  ann.says("Hello");
  BOOST_TEST(ann.says("yes").error.value_or("").find("call c.state() again") != std::string::npos);
  BOOST_TEST(last_text(ann.says("no")) == "1");
}

BOOST_AUTO_TEST_CASE(dozens_of_answers_are_remembered_and_then_it_is_an_error) {
  user ann{&never_ends_program(), {}};
  int answers = 0;
  turn_result result;
  while (!(result = ann.says("x")).error && answers < 1000)
    BOOST_TEST(last_text(result) == std::to_string(++answers));
  BOOST_TEST(result.error.value_or("").starts_with("bytes of state: "));
  BOOST_TEST((answers > 80 && answers < 200));
}

BOOST_AUTO_TEST_CASE(a_dialogue_may_begin_with_an_object_and_fail_at_its_end) {
  user ann{&begins_with_an_object_program(), {}};
  BOOST_TEST(ann.is("Ann").messages.at(0).type == "Ask");
  const auto before = ann.state;
  const auto result = ann.shows("Verdict", R"({"score":5})");
  BOOST_TEST(result.error.value_or("") == "at the end");
  BOOST_TEST(result.messages.empty());
  BOOST_TEST((ann.state == before));
}

BOOST_AUTO_TEST_SUITE_END()
