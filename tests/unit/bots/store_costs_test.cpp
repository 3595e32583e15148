// What waits and retries cost the store: its reads grow with the work, and a sleeping actor is small.
#include "handler_store.hpp"
#include "tests/unit/bots/sdk_stage.hpp"

#include <atomic>
#include <lmdb.h>

namespace {
std::atomic<std::size_t> store_reads = 0;
} // namespace

// NOLINTBEGIN(bugprone-reserved-identifier, readability-identifier-naming): the linker chooses these names
extern "C" {
int __real_mdb_get(MDB_txn*, MDB_dbi, MDB_val*, MDB_val*);
int __real_mdb_cursor_get(MDB_cursor*, MDB_val*, MDB_val*, MDB_cursor_op);

int __wrap_mdb_get(MDB_txn* txn, MDB_dbi table, MDB_val* key, MDB_val* value) {
  ++store_reads;
  return __real_mdb_get(txn, table, key, value);
}
int __wrap_mdb_cursor_get(MDB_cursor* cursor, MDB_val* key, MDB_val* value, MDB_cursor_op how) {
  ++store_reads;
  return __real_mdb_cursor_get(cursor, key, value, how);
}
}
// NOLINTEND(bugprone-reserved-identifier, readability-identifier-naming)

namespace signet::testing {
namespace {

using namespace std::chrono_literals;

/// "sleep N" sleeps so often. "KIND N" tells so many actors of that kind.
bots::dialogue sleep_or_tell(bots::context& c) {
  std::istringstream words{std::string{c.text()}};
  std::string what;
  int count = 0;
  words >> what >> count;
  for (int number = 0; number < count; ++number)
    if (what == "sleep")
      co_await c.sleep(1s);
    else
      c.tell(what, static_cast<int>(value(c.message().position)) * 1'000 + number, "go");
  c.reply("done");
}

const bots::program& costly_program() {
  struct declaration final : bots::program {
    declaration() : program{"actor"} {
      on_text(sleep_or_tell);
      attempts(1);
      actor_kind("sleeper").on_text([](bots::context& c) -> bots::dialogue { co_await c.sleep(24h); });
      actor_kind("meter").on_text([](bots::context&) {});
    }
  };
  static const declaration declared;
  return declared;
}

struct cost_stage : sdk_stage {
  cost_stage() : sdk_stage{costly_program()} {
    program = [this](const bots::turn_request& request) {
      replayed += request.journal.size();
      const bool is_faulty = has_fault && request.actor.starts_with("meter/");
      return is_faulty ? fails("broken") : handlers.run(costly_program(), bots::read_request(to_line(request)), {});
    };
  }
  void tell_actors(const std::string& kind, std::size_t count) {
    for (std::size_t told = 0; told < count; told += 100)
      says(0, kind + " 100", 100);
  }

  bots::handler_store handlers;
  std::size_t replayed = 0;
  bool has_fault = true;
};

std::size_t reads_of_sleeps(std::size_t count) {
  cost_stage s;
  const std::size_t before = store_reads;
  s.says(0, "sleep " + std::to_string(count), (count + 1) * 1'000);
  BOOST_TEST(s.texts(0).size() == 1U);
  BOOST_TEST(s.replayed == 1U);
  return store_reads - before;
}

/// `is_paced`: each retry ends before the next one is ordered.
std::size_t reads_of_retries(std::size_t count, bool is_paced) {
  cost_stage s;
  s.tell_actors("meter", count);
  const auto letters = s.dead_letters();
  BOOST_REQUIRE(letters.size() == count);
  s.has_fault = false;
  const std::size_t before = store_reads;
  for (const auto& letter : letters) {
    s.order(bot_order_given::kind::retry, letter.number);
    if (is_paced)
      s.settle();
  }
  s.advance(100);
  const auto reads = store_reads - before;
  BOOST_TEST(s.dead_letters().empty());
  return reads;
}

} // namespace

BOOST_AUTO_TEST_SUITE(store_costs)

BOOST_AUTO_TEST_CASE(a_thousand_sleeps_cost_at_most_12_times_what_a_hundred_do) {
  const auto of_100 = reads_of_sleeps(100);
  BOOST_TEST(of_100 > 100U);
  BOOST_TEST(reads_of_sleeps(1'000) <= 12 * of_100);
}

BOOST_AUTO_TEST_CASE(a_thousand_retries_cost_at_most_12_times_what_a_hundred_do) {
  for (const bool is_paced : {false, true})
    BOOST_TEST(reads_of_retries(1'000, is_paced) <= 12 * reads_of_retries(100, is_paced));
}

BOOST_AUTO_TEST_CASE(a_new_runner_finds_more_retries_than_it_reads_at_once) {
  cost_stage s;
  s.tell_actors("meter", 300);
  s.has_fault = false;
  s.crash();
  for (const auto& letter : s.dead_letters())
    s.order(bot_order_given::kind::retry, letter.number);
  s.start();
  s.advance(100);
  BOOST_TEST(s.dead_letters().empty());
}

BOOST_AUTO_TEST_CASE(a_sleeping_actor_takes_at_most_3500_bytes) {
  constexpr std::size_t count = 1'000;
  cost_stage s;
  const auto size_bytes = [&] { return s.world.env->read().live_bytes(storage::all_tables()); };
  const auto before = size_bytes();
  s.tell_actors("sleeper", count);
  BOOST_TEST(s.world.env->read().count(storage::table::invocations::ref) == count);
  BOOST_TEST((size_bytes() - before) / count <= 3'500U);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::testing
