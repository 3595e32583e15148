// What is particular to the workflow API in C++: handles, temporaries in co_await, builders in queries, and explore.
// The conformance suite has the rules that all SDKs share.
#include "saga.capnp.h"
#include "tests/unit/sdk/things.capnp.h"
#include "tests/unit/testing/failures.hpp"

#include <boost/test/unit_test.hpp>

#include <set>

using namespace signet;
using namespace signet::testing;
using namespace std::chrono_literals;

namespace {

using bots::context;
using script = std::function<bots::dialogue(context&)>;

/// Its conversations run one script. An actor "echo" answers with what it is given, and "slow" does so after an hour.
class scripted_bot final : public bots::program {
public:
  explicit scripted_bot(const script& run) : program{"scripted"} {
    attempts(1);
    on_text(run);
    on_timer([](context&) {});
    auto& echo = actor_kind("echo");
    echo.on_text([](context& c) { c.reply(c.text()); });
    echo.on<things::Counter>([](context& c, auto counter) {
      c.reply<things::Counter>([&](auto reply) { reply.setCount(counter.getCount()); });
    });
    actor_kind("slow").on_text([](context& c) -> dialogue {
      co_await c.sleep(1h);
      c.reply(c.text());
    });
  }
};

/// The first reply of the script, or its error.
std::string outcome_of(const script& run) {
  const scripted_bot bot{run};
  world w{bot};
  w.user("alice").sends("go");
  w.advance(24h);
  w.check_replay();
  return w.dead_letters().empty() ? w.user("alice").got_text() : w.dead_letters().front().error;
}

std::set<std::string> explored_replies_of(const script& run) {
  const scripted_bot bot{run};
  world first{bot};
  std::set<std::string> replies;
  first.answers("near", "1");
  first.answers("far", "2");
  first.explore(40, [&](world& w) {
    w.user("alice").sends("go");
    replies.insert(w.user("alice").got_text());
    w.check_replay();
  });
  return replies;
}

} // namespace

SIGNET_BOT(guards_cases) {
  auto& cases = actor_kind("case");
  for (const auto* name : {"open", "named", "closed"})
    cases.on_query(name, [](context& c) { c.reply("seen"); });
  cases.open_to_clients("open");
  cases.open_to_clients("named", {"desk"});
  cases.on_dead_letter([](context& c) { c.send(c.user(), "the state"); });
}

SIGNET_BOT(awaits_decisions) {
  auto& orders = actor_kind("order");
  orders.open_to_clients("text");
  orders.on_text([](context& c) -> dialogue {
    c.reply(c.callback("text"));
    const auto decision = co_await c.signal("text");
    c.send(c.user(), std::string{decision} + std::to_string(c.state<things::Counter>().getCount()));
  });
}

SIGNET_BOT(answers_queries) {
  on_text([](context& c) { c.state<saga::Order>().setStatus(std::string{c.text()}); });
  // The builder's getter copies the default of this field into the state.
  on(signet::bots::query_name{"read"}, [](context& c) { c.reply(c.state<saga::Order>().getStatus().cStr()); });
  on(signet::bots::query_name{"write"}, [](context& c) { c.state<saga::Order>().setStatus("other"); });
  on(signet::bots::query_name{"typed"},
     [](context& c) { c.reply<things::Counter>([](auto counter) { counter.setCount(2); }); });
  on(signet::bots::query_name{"wait"}, [](context& c) -> dialogue { co_await c.sleep(1s); });
}

BOOST_AUTO_TEST_SUITE(workflows)

BOOST_AUTO_TEST_CASE(handles_and_results_stay_valid_across_later_waits) {
  const script run = [](context& c) -> bots::dialogue {
    const auto started = c.now();
    const auto later = c.call("echo", 3, "later", 1s);
    const auto nap = c.sleep(1min);
    const auto text = c.call("echo", 1, std::string(100, 'x'));
    const auto typed = c.call<things::Counter>("echo", 2, c.make<things::Counter>([](auto it) { it.setCount(7); }));
    co_await c.all(text, typed, c.sleep(1min));
    const auto view = text.result();
    const auto counter = typed.result();
    co_await nap;
    const auto last = co_await later;
    c.reply(std::to_string(view.size()) + view.back() + std::to_string(counter.getCount()) + std::string{last} +
            std::to_string((c.now() - started) / 1min));
  };
  BOOST_TEST(outcome_of(run) == "100x7later2");
}

BOOST_AUTO_TEST_CASE(temporaries_within_co_await_are_destroyed_once) {
  const script run = [](context& c) -> bots::dialogue {
    const std::string key(100, 'k');
    const auto index = co_await c.timeout(c.first(c.call("slow", {key, 1}, key + "a"), c.call("echo", key, key)), 1min);
    const auto text = co_await c.timeout(c.call("echo", {key, 2}, key + "b"), 1min);
    co_await c.all();
    c.reply(std::to_string(index) + text.back());
  };
  BOOST_TEST(outcome_of(run) == "1b");
}

BOOST_AUTO_TEST_CASE(a_wait_is_awaited_exactly_once) {
  const std::vector<std::pair<std::string, script>> misuses{
      {"a call without co_await",
       [](context& c) -> bots::dialogue {
         static_cast<void>(c.call("echo", 1, ""));
         co_await c.sleep(1s);
       }},
      {"a timeout without co_await",
       [](context& c) -> bots::dialogue {
         static_cast<void>(c.timeout(c.ask("Well?"), 1s));
         co_return;
       }},
      {"awaited at most once",
       [](context& c) -> bots::dialogue {
         const auto call = c.call("echo", 1, "");
         co_await call;
         co_await c.all(call);
       }},
      {"awaited at most once",
       [](context& c) -> bots::dialogue {
         const auto call = c.call("echo", 1, "");
         co_await c.all(call, call);
       }},
      {"a group holds only calls, steps, signals and sleeps",
       [](context& c) -> bots::dialogue { co_await c.all(c.timeout(c.sleep(1s), 1s)); }},
      {"no outcome before it is awaited",
       [](context& c) -> bots::dialogue {
         c.call("echo", 1, "").succeeded();
         co_return;
       }},
  };
  for (const auto& [error, run] : misuses)
    BOOST_TEST(has(outcome_of(run), error), error);
}

BOOST_AUTO_TEST_CASE(a_refused_answer_keeps_the_timeout_of_its_question) {
  const scripted_bot bot{[](context& c) -> bots::dialogue {
    try {
      co_await c.timeout(c.ask("Well?"), 1h);
    } catch (const bots::call_failed& why) {
      c.reply(why.late ? "late" : "other");
      co_return;
    }
    c.refuse("No.");
  }};
  world w{bot};
  auto& alice = w.user("alice");
  alice.sends("go");
  alice.got("Well?");
  w.advance(59min);
  alice.sends("wrong");
  BOOST_TEST(alice.got_message().type == "Refusal");
  w.advance(1min);
  alice.got("late");
  BOOST_TEST(has(failure_of([&] { w.cancel(alice); }), "cannot cancel in alice: no invocation is suspended"));
}

BOOST_AUTO_TEST_CASE(explore_varies_the_winner_of_calls_and_of_requests) {
  const std::set<std::string> both{"0", "1"};
  const script calls = [](context& c) -> bots::dialogue {
    c.reply(std::to_string(co_await c.first(c.call("echo", 1, ""), c.call("echo", 2, ""))));
  };
  BOOST_TEST((explored_replies_of(calls) == both));
  const script requests = [](context& c) -> bots::dialogue {
    const auto [index, response] = c.http_first({{"near", {"https://a.invalid/"}}, {"far", {"https://b.invalid/"}}});
    c.reply(response.body == std::to_string(index + 1) ? std::to_string(index) : "the response of the other");
    co_return;
  };
  BOOST_TEST((explored_replies_of(requests) == both));
}

BOOST_AUTO_TEST_CASE(a_step_that_changes_a_variable_of_its_handler_is_reported) {
  const script run = [](context& c) -> bots::dialogue {
    std::string seen;
    co_await c.run("add", [&](const std::string&) { return seen += "x"; });
    c.reply(seen + ".");
  };
  BOOST_TEST(has(failure_of([&] { outcome_of(run); }), "a step of alice changed a variable of its handler"));
}

BOOST_AUTO_TEST_CASE(a_request_reaches_an_actor_whose_state_was_set_and_its_callback_works_once) {
  world w{awaits_decisions_program()};
  w.configures("callback_url", "/callbacks");
  w.set_state<things::Counter>("order", 1, [](auto counter) { counter.setCount(7); });
  auto& web = w.user("web");
  web.requests("order", 1, "");
  const auto url = web.got_text();
  web.uses_callback(url, "yes");
  web.got("yes7");
  BOOST_TEST(has(failure_of([&] { web.uses_callback(url, "no"); }), "already been used"));
  BOOST_TEST(has(failure_of([&] { web.requests("order", 1, "{}", "Other"); }), "closed to clients"));
}

BOOST_AUTO_TEST_CASE(a_person_queries_only_what_a_kind_opens_to_them) {
  world w{guards_cases_program()};
  auto& alice = w.user("alice");
  auto& desk = w.user("desk");
  BOOST_TEST(alice.query("open", "case", 1) == "seen");
  BOOST_TEST(desk.query("named", "case", 1) == "seen");
  BOOST_TEST(w.query("closed", "case", 1) == "seen");
  BOOST_TEST(has(failure_of([&] { alice.query("named", "case", 1); }), "may not use"));
  BOOST_TEST(has(failure_of([&] { desk.query("closed", "case", 1); }), "open_to_clients=[\"closed\"]"));
}

BOOST_AUTO_TEST_CASE(mail_from_a_bot_that_is_not_allowed_runs_no_dead_letter_handler) {
  const scripted_bot stranger{[](context& c) -> bots::dialogue {
    c.tell("guards_cases/case", 1, "");
    co_return;
  }};
  world w{{guards_cases_program(), stranger}};
  w.user("alice", "scripted").sends("");
  BOOST_TEST(w.dead_letters().size() == 1U);
  w.user("alice").got_nothing();
}

BOOST_AUTO_TEST_CASE(a_query_may_read_through_a_builder_but_not_write) {
  world w{answers_queries_program()};
  auto& alice = w.user("alice");
  BOOST_TEST(alice.query("read") == "unknown");
  alice.sends("Alice");
  BOOST_TEST(w.query("read", alice) == "Alice");
  BOOST_TEST(has(alice.query("typed"), "\"count\""));
  for (const auto* name : {"write", "wait"})
    BOOST_TEST(has(failure_of([&] { alice.query(name); }), "a query is read-only"), name);
}

BOOST_AUTO_TEST_SUITE_END()
