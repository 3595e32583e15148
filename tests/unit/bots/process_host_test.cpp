// What a node makes of processes that misbehave: the launcher is a script here, and no sandbox.
#include "actors/bots/process/host.hpp"
#include "actors/bots/sandbox/sandbox.hpp"
#include "tests/support/scratch_directory.hpp"

#include <atomic>
#include <boost/test/unit_test.hpp>
#include <filesystem>
#include <fstream>
#include <future>
#include <sched.h>
#include <thread>

using namespace signet;
using namespace std::chrono_literals;

namespace {

struct ending {
  std::string why;
  bool has_begun = false;
  std::size_t lines = 0;
};

host_program program_of(const std::filesystem::path& directory, const std::string& script, bool braked, std::chrono::seconds start_limit) {
  const auto launcher = directory / "launcher";
  std::ofstream{launcher} << "#!/bin/sh\n" << script << "\n";
  std::filesystem::permissions(launcher, std::filesystem::perms::owner_all);
  return {"test", {}, std::make_shared<const descriptor>(hold_program("test", {})), launcher.string(), {}, braked, {}, false, start_limit};
}

/// A process that runs this script, given one request.
std::unique_ptr<bot_host> start(const std::filesystem::path& directory, const std::string& script, host_listener listener,
                                std::chrono::milliseconds cpu_max = {}, bool braked = false,
                                std::chrono::seconds start_limit = bot_start_limit) {
  auto host = start_process_host(program_of(directory, script, braked, start_limit), std::move(listener));
  bots::turn_request request;
  request.id = 1;
  request.cause = bots::presence_changed{true};
  host->run(request, cpu_max);
  return host;
}

/// How it ends.
ending run(const std::string& script, std::chrono::seconds start_limit = bot_start_limit) {
  const signet::testing::scratch_directory scratch;
  std::promise<ending> end;
  auto ended = end.get_future();
  std::size_t lines = 0;
  const auto host = start(scratch.path(), script,
                          {[] {}, [](const bots::turn_result&, std::chrono::milliseconds) {},
                           [&](const std::string& why, bool has_begun) { end.set_value({why, has_begun, lines}); },
                           [&](const std::string&) { ++lines; }, [](std::chrono::milliseconds) {}}, {}, false, start_limit);
  BOOST_REQUIRE((ended.wait_for(60s) == std::future_status::ready));
  return ended.get();
}

/// "loaded", or why the script does not load.
std::string test_loading(const std::string& script, std::chrono::seconds start_limit = bot_start_limit) {
  const signet::testing::scratch_directory scratch;
  std::promise<std::string> outcome;
  const auto host = start_process_host(program_of(scratch.path(), script, false, start_limit),
                                       {.ready = [] {}, .turn_ended = {},
                                        .ended = [&](const std::string& why, bool) { outcome.set_value(why); },
                                        .said = [](const std::string&) {}, .starved = [](std::chrono::milliseconds) {},
                                        .loaded = [&] { outcome.set_value("loaded"); }});
  return outcome.get_future().get();
}

} // namespace

BOOST_AUTO_TEST_SUITE(process_host)

BOOST_AUTO_TEST_CASE(a_program_has_loaded_only_when_it_waits_for_a_request) {
  BOOST_TEST(test_loading("read request; exit 3") == "loaded");
  BOOST_TEST(test_loading("exit 0") == "its process has ended with exit code 0");
  BOOST_TEST(test_loading("sleep 0.3; exit 7") == "its process has ended with exit code 7");
  BOOST_TEST(test_loading("exec sleep 600", 1s) == "it did not read its first request within the start limit of 1 s");
}

BOOST_AUTO_TEST_CASE(only_a_process_that_has_read_a_request_may_have_died_of_it) {
  BOOST_TEST(!run("exit 1").has_begun);
  BOOST_TEST(!run("sleep 0.1; exit 1").has_begun);
  const auto read = run("read request; exit 3");
  BOOST_TEST(read.has_begun);
  BOOST_TEST(read.why == "its process has ended with exit code 3");
}

BOOST_AUTO_TEST_CASE(a_process_that_ends_after_a_turn_has_not_died_of_the_next_one) {
  for (const auto* pause : {"0", "0.2"}) {  // the next request comes too late, or is not read
    const signet::testing::scratch_directory scratch;
    std::promise<void> answered;
    std::promise<bool> end;
    const auto host = start(scratch.path(), std::string{"read request; echo '{\"id\":1,\"send\":[]}'; sleep "} + pause,
                            {[] {}, [&](const bots::turn_result&, std::chrono::milliseconds) { answered.set_value(); },
                             [&](const std::string&, bool has_begun) { end.set_value(has_begun); }, [](const std::string&) {},
                             [](std::chrono::milliseconds) {}});
    answered.get_future().wait();
    bots::turn_request next;
    next.id = 2;
    next.cause = bots::presence_changed{true};
    host->run(next);
    BOOST_TEST(!end.get_future().get());
  }
}

BOOST_AUTO_TEST_CASE(a_process_that_does_not_read_within_the_start_limit_is_ended_and_no_turn_is_blamed) {
  const auto hung = run("exec sleep 600", 1s);
  BOOST_TEST(hung.why == "it did not read its first request within the start limit of 1 s");
  BOOST_TEST(!hung.has_begun);
  BOOST_TEST(hung.lines == 1U);
}

BOOST_AUTO_TEST_CASE(the_end_of_a_process_names_the_limit_that_its_log_points_to) {
  const std::string complains = "read request; echo 'open: Too many open files' >&2; ";
  BOOST_TEST(run(complains + "exit 1").why.starts_with("its process has ended with exit code 1; a bot has a limit of "));
}

BOOST_AUTO_TEST_CASE(a_flood_of_short_lines_is_not_a_flood_of_messages_to_the_runner) {
  const auto said = run("read request; seq 300000; sleep 60");
  BOOST_TEST(said.why == "it exceeded the limit of 1 MiB of standard output between two results");
  BOOST_TEST(said.lines > 0U);
  BOOST_TEST(said.lines < 20'000U);
}

BOOST_AUTO_TEST_CASE(a_running_turn_gets_rows_and_a_wrong_read_is_declined) {
  const signet::testing::scratch_directory scratch;
  std::promise<std::string> said;
  const std::string script = R"sh(read request
ask() { echo "$1" >&6; read answer <&6; printf '%s;' "$answer" >&2; }
ask '{"id":1,"read":{"from":"t/a","before":"t/b","max":1}}'
ask '{"id":1,"read":{"from":"t/a","before":"t/b","max":2}}'
ask '{"id":2,"read":{"from":"t/a","before":"t/b","max":1}}'
ask '{"id":1,"read":{"from":""}}'
ask '{"id":1}'
ask "$(printf %020000d 0)" 2>/dev/null
echo "closed$answer" >&2; read more)sh";
  const auto host = start(scratch.path(), "trap '' PIPE; " + script,
                          {.ready = [] {}, .turn_ended = [](const bots::turn_result&, std::chrono::milliseconds) {},
                           .ended = [](const std::string&, bool) {}, .said = [&](std::string line) { said.set_value(std::move(line)); },
                           .starved = [](std::chrono::milliseconds) {},
                           .read_rows = [](bots::turn_request& turn, const bots::rows_wanted& wanted) {
                             turn.rows.push_back({wanted.from, wanted.before});
                             return wanted.max == 1;
                           }});
  BOOST_TEST(said.get_future().get() == R"({"from":"t/a","before":"t/b","rows":[]};null;null;null;null;closed)");
}

BOOST_AUTO_TEST_CASE(a_core_is_left_to_the_node) {
  const signet::testing::scratch_directory scratch;
  std::promise<std::string> said;
  const auto host = start(scratch.path(), "nproc >&2; sleep 60",
                          {[] {}, [](const bots::turn_result&, std::chrono::milliseconds) {}, [](const std::string&, bool) {},
                           [&](std::string line) { said.set_value(std::move(line)); }, [](std::chrono::milliseconds) {}});
  cpu_set_t here;
  BOOST_REQUIRE(::sched_getaffinity(0, sizeof here, &here) == 0);
  BOOST_TEST(said.get_future().get() == std::to_string(std::max(1, CPU_COUNT(&here) - 1)));
}

BOOST_AUTO_TEST_CASE(it_is_said_how_long_a_process_has_waited_for_a_core) {
  const signet::testing::scratch_directory scratch;
  std::atomic<std::int64_t> starved_ms{0};
  std::vector<std::jthread> everybody;
  for (unsigned i = 0; i < 2 * std::max(1U, std::thread::hardware_concurrency()); ++i)
    everybody.emplace_back([&] { while (starved_ms < 300) {} });
  const auto host = start(scratch.path(), "read request; while :; do :; done",
                          {[] {}, [](const bots::turn_result&, std::chrono::milliseconds) {}, [](const std::string&, bool) {}, [](const std::string&) {},
                           [&](std::chrono::milliseconds time) { starved_ms += time.count(); }});
  everybody.clear();  // they end when it has starved long enough
  BOOST_TEST(starved_ms >= 300);
}

BOOST_AUTO_TEST_CASE(a_process_with_the_brake_on_stands_still_most_of_the_time_of_a_long_turn) {
  const signet::testing::scratch_directory scratch;
  std::atomic<std::int64_t> held_ms{0};
  const auto host = start(scratch.path(), "read request; while :; do :; done",
                          {[] {}, [](const bots::turn_result&, std::chrono::milliseconds) {}, [](const std::string&, bool) {},
                           [](const std::string&) {}, [&](std::chrono::milliseconds time) { held_ms += time.count(); }}, {}, true);
  std::this_thread::sleep_for(2s);
  BOOST_TEST(held_ms > 1'000);
}

BOOST_AUTO_TEST_CASE(who_uses_more_cpu_time_than_allowed_is_told_of_and_who_waits_is_not) {
  const auto is_told_of = [](const std::string& script) {
    const signet::testing::scratch_directory scratch;
    std::atomic<bool> told = false;
    std::promise<void> end;
    const auto host = start(scratch.path(), script,
                            {[] {}, [](const bots::turn_result&, std::chrono::milliseconds) {},
                             [&](const std::string&, bool) { end.set_value(); }, [](const std::string&) {},
                             [](std::chrono::milliseconds) {}, [&] { told = true; }}, 50ms);
    end.get_future().wait();
    return told.load();
  };
  BOOST_TEST(is_told_of("read request; i=0; while [ $i -lt 1000000 ]; do i=$((i+1)); done"));
  BOOST_TEST(!is_told_of("read request; sleep 0.5"));
}

BOOST_AUTO_TEST_SUITE_END()
