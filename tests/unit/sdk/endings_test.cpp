// The conformance suite checks the rules that all SDKs share, and only with a node of the newest feature level.
#include "tests/unit/sdk/invocation.hpp"
#include "tests/unit/sdk/things.capnp.h"

using namespace signet;
using namespace signet::bots;

namespace {

turn_result run_under(std::uint32_t contract, test_invocation& handler, turn_cause cause) {
  auto request = handler.next(std::move(cause));
  request.contract = contract;
  auto result = handler.record(request, run_turn(handler.bot, request));
  BOOST_TEST(result.error.value_or("") == "");
  return result;
}

turn_cause declined_step() {
  auto mail = std::get<actor_mail>(outcome_of_step("No."));
  mail.kind = mail_kind::refusal;
  return mail;
}

std::string do_nothing(const std::string& /*key*/) { return ""; }

} // namespace

BOOST_AUTO_TEST_SUITE(endings)

BOOST_AUTO_TEST_CASE(a_tell_in_a_catch_block_is_sent_and_only_a_new_node_is_told_of_the_ending) {
  for (const auto contract : {contract_of_journals, contract_of_outcomes}) {
    test_invocation handler{[](context& c) -> dialogue {
      try {
        co_await c.run("pay", &do_nothing);
      } catch (const call_failed&) {
        c.tell("stock", "tea", "release");
        throw;
      }
    }};
    run_under(contract, handler, text_message(""));
    const auto result = run_under(contract, handler, declined_step());
    BOOST_TEST(result.mail.at(0).actor == "stock/tea");
    BOOST_TEST(text_of_message(result) == R"({"sentence":"No."})");
    const invocation_ending expected{.uncaught = "the step \"pay\" was refused, and that ended the handler",
                                     .is_heard = true};
    BOOST_TEST((result.ending == (contract == contract_of_outcomes ? std::optional{expected} : std::nullopt)));
  }
}

BOOST_AUTO_TEST_CASE(a_kept_refusal_is_thrown_again_after_a_wait_that_only_a_new_node_shields) {
  for (const auto contract : {contract_of_journals, contract_of_outcomes}) {
    test_invocation handler{[](context& c) -> dialogue {
      std::exception_ptr failed;
      try {
        co_await c.run("reserve", &do_nothing);
        c.refuse("Too late.");
      } catch (const input_refused&) {
        failed = std::current_exception();
      }
      co_await c.run("release", &do_nothing);
      std::rethrow_exception(failed);
    }};
    BOOST_TEST(!run_under(contract, handler, text_message("")).journal.value().shielded);
    const auto compensates = run_under(contract, handler, outcome_of_step(""));
    BOOST_TEST(compensates.journal.value().shielded == (contract == contract_of_outcomes));
    BOOST_TEST(compensates.messages.empty());
    BOOST_TEST(text_of_message(run_under(contract, handler, outcome_of_step(""))) == R"({"sentence":"Too late."})");
  }
}

BOOST_AUTO_TEST_CASE(a_copy_of_a_failure_is_repeatable_although_the_handler_has_read_its_state) {
  test_invocation handler{[](context& c) -> dialogue {
    try {
      co_await c.run("pay", &do_nothing);
    } catch (const call_failed& why) {
      c.validate(c.state<things::Counter>().getSum() == 0, "Unreached.");
      throw call_failed{why};
    }
  }};
  run_under(contract_of_outcomes, handler, text_message(""));
  const auto result = run_under(contract_of_outcomes, handler, declined_step());
  BOOST_TEST(result.ending.value().is_repeatable);
  BOOST_TEST(!result.state);
}

BOOST_AUTO_TEST_SUITE_END()
