// Idempotency keys after a restore. Two stages with one seed stand for a cluster before and after it.
#include "tests/unit/bots/sdk_stage.hpp"

#include <set>

using namespace signet;
using namespace signet::testing;

namespace {

std::vector<std::string> keys_of_cashier;

void note_key(bots::context& c) {
  c.effect("pay", [](const std::string& key) {
    keys_of_cashier.push_back(key);
    return std::string{};
  });
}

} // namespace

SIGNET_BOT(cashier) {
  on_text([](context& c) -> dialogue {
    if (c.text() == "every") {
      c.every("pay", 10s);
    } else if (c.text() == "cron") {
      c.cron("pay", "* * * * *", "UTC");
    } else {
      const auto answer = co_await c.ask("Pay?");
      note_key(c);
      if (answer == "refused")
        c.refuse("Try again.");
      c.tell("till", "a", "");
    }
  });
  on_timer("pay", note_key);
  on_online(note_key);
  actor_kind("till").on_text(note_key);
}

namespace {

template <class Scenario>
std::vector<std::string> keys_of(const Scenario& scenario, std::uint32_t level = level_newest) {
  sdk_stage at{cashier_program(), {}, 1, level};
  keys_of_cashier.clear();
  scenario(at);
  at.replay(at.people[0].id());
  return keys_of_cashier;
}

auto answering(std::vector<std::string> answers) {
  return [answers = std::move(answers)](sdk_stage& at) {
    at.says(0, "order");
    for (const auto& each : answers)
      at.says(0, each);
  };
}

/// The message is signed at the same time in each stage, and handled after this delay.
auto scheduling(std::string_view text, std::uint64_t delay_ms, std::uint64_t duration_ms) {
  return [=](sdk_stage& at) {
    at.order(bot_order_given::kind::pause);
    at.says(0, text);
    at.pass(delay_ms);
    at.order(bot_order_given::kind::resume);
    at.advance(duration_ms);
  };
}

} // namespace

BOOST_AUTO_TEST_SUITE(key_ids)

BOOST_AUTO_TEST_CASE(an_answer_that_is_typed_again_has_the_same_keys) {
  const auto before = keys_of(answering({"yes"}));
  BOOST_TEST(before.size() == 2U);
  BOOST_TEST(keys_of(answering({"Yes"})) == before);
}

BOOST_AUTO_TEST_CASE(refused_answers_change_only_the_keys_of_their_own_turn) {
  const auto keys = keys_of(answering({"refused", "refused", "yes"}));
  BOOST_TEST(std::set(keys.begin(), keys.end()).size() == 4U);
  BOOST_TEST(keys_of(answering({"yes"})).back() == keys.back());
}

BOOST_AUTO_TEST_CASE(below_level_5_an_answer_is_identified_by_its_link) {
  BOOST_TEST(keys_of(answering({"yes"}), 4).at(0) != keys_of(answering({"Yes"}), 4).at(0));
}

BOOST_AUTO_TEST_CASE(an_interval_that_is_set_again_later_keeps_the_keys_of_its_runs) {
  const auto before = keys_of(scheduling("every", 0, 35'000));
  BOOST_TEST(std::set(before.begin(), before.end()).size() == 3U);
  BOOST_TEST(keys_of(scheduling("every", 4'000, 35'000)) == before);
}

BOOST_AUTO_TEST_CASE(a_later_first_run_of_a_cron_rule_has_another_key) {
  BOOST_TEST(keys_of(scheduling("cron", 0, 61'000)).at(0) != keys_of(scheduling("cron", 120'000, 61'000)).at(0));
}

BOOST_AUTO_TEST_CASE(a_later_change_of_presence_has_another_key) {
  const auto connecting = [](std::uint64_t after_ms) {
    return [=](sdk_stage& at) {
      at.says(0, "order", after_ms);
      at.attach(0, "phone");
      at.advance(1);
    };
  };
  BOOST_TEST(keys_of(connecting(1)).at(0) != keys_of(connecting(5'000)).at(0));
}

BOOST_AUTO_TEST_SUITE_END()
