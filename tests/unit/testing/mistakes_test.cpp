// Mistakes in C++ handlers that the conformance suite cannot express, with the number of times that each effect runs.
#include <boost/test/unit_test.hpp>
#include <signet/bot.hpp>
#include <signet/testing.hpp>

using namespace signet;
using namespace signet::testing;
using namespace std::chrono_literals;

namespace {

using bots::context;

/// It has the default retry policy. A conversation calls an actor with this handler, and passes on the reply.
class relaying_bot final : public bots::program {
public:
  explicit relaying_bot(const handler& callee) : program{"relaying"} {
    on_text([](context& c) -> dialogue { c.reply(co_await c.call("box", "a", "")); });
    actor_kind("box").on_text(callee);
  }
};

/// Empty if there is no dead letter.
std::string error_of_callee(const bots::handler& callee) {
  const relaying_bot bot{callee};
  world w{bot};
  w.user("alice").sends("go");
  w.advance(1min);
  return w.dead_letters().empty() ? "" : w.dead_letters().front().error;
}

} // namespace

BOOST_AUTO_TEST_SUITE(mistakes)

BOOST_AUTO_TEST_CASE(a_final_failure_names_the_effect_and_repeats_none) {
  for (const bool refuses : {false, true}) {
    std::string runs;
    const auto error = error_of_callee([&](context& c) {
      for (const std::string name : {"1", "2", "3"}) {
        try {
          c.effect(name, [&] {
            runs += name;
            c.validate(!refuses || name == "1", "Declined.");
            return std::string(40'000, 'x');
          });
        } catch (...) { // catching it must change nothing
        }
      }
    });
    BOOST_TEST(error.starts_with(R"(in the effect "2")"), error);
    BOOST_TEST(error.ends_with(refuses ? "return a result instead" : "recorded in turns of their own"), error);
    BOOST_TEST(runs == "12");
  }
}

BOOST_AUTO_TEST_CASE(a_value_that_is_returned_instead_of_a_reply_fails_the_turn) {
  const auto error = error_of_callee([](context&) { return "stolen"; });
  BOOST_TEST(error.starts_with("the handler of text in the kind box returned a value"), error);
  const auto replies_too = [](context& c) {
    c.reply("stolen");
    return true;
  };
  BOOST_TEST(error_of_callee(replies_too) == "");
}

BOOST_AUTO_TEST_SUITE_END()
