#include "tests/unit/sdk/invocation.hpp"
#include "tests/unit/sdk/things.capnp.h"

using namespace signet;
using namespace signet::bots;
using namespace std::chrono_literals;

namespace {

std::string filler(std::size_t size) { return std::string(size, 'x'); }

void check_fails_once(const turn_result& result, std::string_view limit) {
  BOOST_TEST_INFO_SCOPE(result.error.value_or("no error"));
  BOOST_TEST(result.error.value().find("; ", result.error->find(limit)) != std::string::npos);
  BOOST_TEST((result.rule == failure_rule{.attempts = 1}));
}

} // namespace

BOOST_AUTO_TEST_SUITE(turn_limits)

BOOST_AUTO_TEST_CASE(the_call_that_exceeds_a_limit_throws_and_changes_nothing) {
  struct limit {
    std::string_view words;
    std::size_t allowed_calls;
    std::function<void(context&, std::size_t)> call;
  };
  const auto rows = [](context& c) { return c.table<things::Verdict>("rows"); };
  const std::vector<limit> limits{
      {"messages sent", turn_messages_max, [](context& c, std::size_t) { c.reply("a"); }},
      {"bytes of the messages", 2, [](context& c, std::size_t) { c.reply(filler(message_bytes_max)); }},
      {"timers changed", turn_timers_max, [](context& c, std::size_t n) { c.remind(std::to_string(n), 1s); }},
      {"timer's payload", 0, [](context& c, std::size_t) { c.remind("a", 1s, filler(5'000)); }},
      {"tells in one turn", turn_mail_max, [](context& c, std::size_t n) { c.tell("box", n, "a"); }},
      {"in one tell", 0, [](context& c, std::size_t) { static_cast<void>(c.call("box", 1, filler(70'000))); }},
      {"rows changed", turn_rows_max, [&](context& c, std::size_t n) { rows(c).erase(n); }},
      {"the key of a row", 0,
       [&](context& c, std::size_t) {
         rows(c).put({filler(128), filler(128)});
       }},
      {"the key of a row", 0,
       [&](context& c, std::size_t) {
         rows(c).find({filler(128), filler(128)});
       }},
  };
  for (const auto& each : limits)
    for (const bool catches : {false, true}) {
      BOOST_TEST_INFO_SCOPE(each.words);
      std::size_t calls = 0;
      const auto result = test_invocation{[&](context& c) {
                            try {
                              for (; calls <= each.allowed_calls; ++calls)
                                each.call(c, calls);
                            } catch (const error&) {
                              if (!catches)
                                throw;
                            }
                          }}.run();
      BOOST_TEST(calls == each.allowed_calls);
      BOOST_TEST(result.error.has_value() != catches);
      BOOST_TEST((catches || result.trace.find(" 0x") != std::string::npos));
      if (!catches)
        check_fails_once(result, each.words);
    }
}

BOOST_AUTO_TEST_CASE(a_replay_throws_the_error_of_too_many_reads_again) {
  test_invocation of{[](context& c) -> dialogue {
    std::string caught;
    try {
      c.table<things::Verdict>("rows").find("one more");
    } catch (const error& why) {
      caught = why.what();
    }
    co_await c.sleep(0ms);
    c.reply(caught);
  }};
  auto request = of.next(text_message(""));
  request.rows.assign(turn_reads_max, {"a/a", "a/b"});
  of.record(request, run_turn(of.bot, request));
  BOOST_TEST(text_of_message(of.run(deadline_of_wait())).starts_with("more than 256 reads"));
}

BOOST_AUTO_TEST_CASE(what_only_the_end_of_a_turn_can_check_fails_once) {
  const auto in_state = [](context& c) { c.state<things::Verdict>().setText(filler(70'000)); };
  const auto in_row = [](context& c) { c.table<things::Verdict>("rows").put(1).setText(filler(70'000)); };
  check_fails_once(test_invocation{in_state}.run(), "bytes of state");
  check_fails_once(test_invocation{in_row}.run(), "in one row");
}

BOOST_AUTO_TEST_SUITE_END()
