// The overlay and the tail file: they show the rows that LMDB alone would, and keep what was synced.

#include "storage/lmdb/environment.hpp"
#include "tests/support/scratch_directory.hpp"

#include <boost/test/unit_test.hpp>

#include <atomic>
#include <fstream>
#include <map>
#include <random>
#include <sys/wait.h>
#include <unistd.h>

namespace signet::storage {
namespace {

namespace fs = std::filesystem;

constexpr std::array<table_ref, 2> tables{{{0, "plain"}, {3, "perishable", true}}};
constexpr std::size_t block_bytes = 4'096;
using rows = std::map<std::string, std::string>;
using model = std::array<rows, tables.size()>;

std::string text_of(const std::optional<row>& found) {
  return found ? std::string{as_text(found->key)} + "=" + std::string{as_text(found->value)} : "nothing";
}

/// Compares every way of reading, at `probe`.
void check_rows(const read_txn& txn, const model& expected, const std::string& probe) {
  for (std::size_t i = 0; i < tables.size(); ++i) {
    const auto& all = expected[i];
    const auto text_at = [&](auto place) {
      return place == all.end() ? "nothing" : place->first + "=" + place->second;
    };
    rows scanned;
    txn.scan(tables[i], as_bytes(probe), [&](const row& each) {
      BOOST_REQUIRE(scanned.empty() || scanned.rbegin()->first < as_text(each.key));
      return scanned.emplace(as_text(each.key), as_text(each.value)).second;
    });
    BOOST_REQUIRE((scanned == rows{all.lower_bound(probe), all.end()}));
    BOOST_REQUIRE_EQUAL(txn.count(tables[i]), all.size());
    BOOST_REQUIRE_EQUAL(text_of(txn.at_or_after(tables[i], as_bytes(probe))), text_at(all.lower_bound(probe)));
    auto last = all.end();
    for (auto each = all.begin(); each != all.end(); ++each)
      last = each->first.starts_with(probe) ? each : last;
    BOOST_REQUIRE_EQUAL(text_of(txn.last_with_prefix(tables[i], as_bytes(probe))), text_at(last));
    if (const auto found = probe.empty() ? std::nullopt : txn.get(tables[i], as_bytes(probe)))
      BOOST_REQUIRE_EQUAL(as_text(*found), all.at(probe));
    else
      BOOST_REQUIRE(!all.contains(probe));
  }
}

struct store_with_tail {
  testing::scratch_directory scratch;
  environment_options options{.directory = scratch.path(), .map_bytes = 256 << 20};
  fs::path tail = scratch.path() / "tail";
  std::unique_ptr<environment> env = environment::open(options, tables).value();

  store_with_tail() { BOOST_REQUIRE(env->open_tail(16 * block_bytes)); }

  void crash_and_open() {
    env.reset();
    env = environment::open(options, tables).value();
  }
  void sync(std::string_view key, std::string_view value) const {
    auto txn = env->write();
    txn.put(tables[1], as_bytes(key), as_bytes(value));
    txn.sync();
  }
  std::uint64_t count() const { return env->read().count(tables[1]); }
  void flip_byte(std::size_t offset) const {
    std::fstream file{tail, std::ios::binary | std::ios::in | std::ios::out};
    const auto was = file.seekg(static_cast<std::streamoff>(offset)).get();
    file.seekp(static_cast<std::streamoff>(offset)).put(static_cast<char>(was ^ 1));
  }
  void check_refused(std::string_view why) {
    for (const bool read_only : {true, false}) {
      options.read_only = read_only;
      const auto opened = environment::open(options, tables);
      BOOST_REQUIRE(!opened);
      BOOST_TEST((opened.error().code == ec::corrupt));
      BOOST_TEST(opened.error().context.starts_with(tail.string() + " " + std::string{why}), opened.error().context);
    }
  }
};

struct random_work : store_with_tail {
  std::mt19937 random;
  model visible, durable;
  std::vector<std::pair<read_txn, model>> readers;

  explicit random_work(unsigned seed) : random{seed} {}

  std::string draw_key(std::size_t size_min) {
    std::string out;
    for (auto size = size_min + random() % (4 - size_min); size > 0; --size)
      out += "ab\xff"[random() % 3];
    return out;
  }
  void change(write_txn& txn, model& next) {
    const auto table = random() % tables.size();
    const auto key = draw_key(1);
    if (random() % 5 < 2) {
      BOOST_REQUIRE_EQUAL(txn.erase(tables[table], as_bytes(key)), next[table].erase(key) == 1);
      return;
    }
    const auto size = random() % 400 == 0 ? 140'000 : random() % 30 == 0 ? 20'000 : random() % 20;
    const auto& value = next[table][key] = std::string(size, static_cast<char>('A' + random() % 26));
    txn.put(tables[table], as_bytes(key), as_bytes(value));
  }
  void run_transaction() {
    auto txn = env->write();
    auto next = visible;
    for (auto count = random() % 8; count > 0; --count) {
      change(txn, next);
      check_rows(txn, next, draw_key(0));
    }
    const auto end = random() % 20;
    if (end < 3)
      return;
    visible = next;
    end < 10 ? txn.publish() : end < 19 ? txn.sync() : txn.commit();
    if (end >= 10 || !env->backlog())
      durable = next;
  }
  void step() {
    run_transaction();
    readers.emplace_back(env->read(), visible);
    for (const auto& [txn, expected] : readers)
      check_rows(txn, expected, draw_key(0));
    if (random() % 2 == 0)
      readers.clear();
    if (readers.empty() && random() % 15 == 0) {
      crash_and_open();
      visible = durable;
    }
  }
};

} // namespace

BOOST_AUTO_TEST_SUITE(tail)

BOOST_AUTO_TEST_CASE(every_reader_sees_its_own_version_and_a_crash_keeps_what_was_synced) {
  for (unsigned seed = 1; seed <= 20; ++seed) {
    BOOST_TEST_CONTEXT("seed " << seed) {
      random_work work{seed};
      for (int step = 0; step < 150; ++step)
        work.step();
    }
  }
}

BOOST_FIXTURE_TEST_CASE(readers_in_other_threads_see_whole_transactions, store_with_tail) {
  std::atomic<std::size_t> wrong = 0;
  sync("0", "0");
  std::jthread reader{[&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const auto txn = env->read();
      const auto only = txn.at_or_after(tables[1], {});
      wrong += txn.count(tables[1]) != 1 || !only || text_of(txn.last_with_prefix(tables[1], {})) != text_of(only);
    }
  }};
  for (int number = 1; number <= 20'000; ++number) {
    auto txn = env->write();
    txn.erase(tables[1], as_bytes(std::to_string(number - 1)));
    txn.put(tables[1], as_bytes(std::to_string(number)), {});
    number % 500 == 0 ? txn.commit() : txn.publish();
  }
  BOOST_TEST(wrong == 0U);
}

BOOST_FIXTURE_TEST_CASE(another_process_sees_each_row_once_it_is_synced, store_with_tail) {
  constexpr std::uint8_t total = 200;
  env.reset();
  std::array<int, 2> pipe_ends{};
  BOOST_REQUIRE(::pipe(pipe_ends.data()) == 0);
  const auto child = ::fork();
  if (child == 0) {
    env = environment::open(options, tables).value();
    for (std::uint8_t number = 1; number <= total; ++number) {
      sync(std::to_string(number), "row");
      if (::write(pipe_ends[1], &number, 1) != 1)
        ::_exit(1);
    }
    ::_exit(0);
  }
  ::close(pipe_ends[1]);
  options.read_only = true;
  std::uint8_t synced = 0;
  while (::read(pipe_ends[0], &synced, 1) == 1) {
    if (synced % 10 == 1)
      crash_and_open();
    BOOST_REQUIRE_GE(count(), synced);
  }
  ::close(pipe_ends[0]);
  ::waitpid(child, nullptr, 0);
  BOOST_TEST(count() == total);
}

BOOST_FIXTURE_TEST_CASE(a_publication_changes_the_version_of_its_tables_only, store_with_tail) {
  const auto before = env->read().version();
  auto txn = env->write();
  txn.put(tables[0], as_bytes("a"), {});
  txn.publish();
  BOOST_TEST(!env->is_unchanged(tables[0], before));
  BOOST_TEST(env->is_unchanged(tables[1], before));
  BOOST_TEST(env->is_unchanged(tables[0], env->read().version()));
}

BOOST_FIXTURE_TEST_CASE(a_torn_last_frame_is_dropped_and_its_place_is_used_again, store_with_tail) {
  sync("a", "kept");
  sync("b", std::string(2 * block_bytes, 'x'));
  flip_byte(3 * block_bytes + 100);
  crash_and_open();
  BOOST_TEST(count() == 1U);
  sync("c", "new");
  crash_and_open();
  BOOST_TEST(count() == 2U);
}

BOOST_FIXTURE_TEST_CASE(a_damaged_frame_before_a_valid_one_is_reported, store_with_tail) {
  sync("a", "1");
  sync("b", "2");
  env.reset();
  for (const std::size_t offset : {0, 9, 11, 20, 40, 50}) {
    flip_byte(block_bytes + offset);
    check_refused("is damaged at byte 4096");
    flip_byte(block_bytes + offset);
  }
}

BOOST_FIXTURE_TEST_CASE(a_foreign_truncated_or_missing_tail_is_reported, store_with_tail) {
  sync("committed", "1");
  env->write().commit();
  sync("lost", "2");
  env.reset();
  flip_byte(20);
  check_refused("is damaged or belongs to another copy");
  fs::resize_file(tail, block_bytes);
  check_refused("is truncated");
  fs::remove(tail);
  check_refused("is missing");
  options.read_only = options.ignores_tail = true;
  crash_and_open();
  BOOST_TEST(count() == 1U);
}

BOOST_FIXTURE_TEST_CASE(the_data_file_is_complete_once_the_tail_is_closed, store_with_tail) {
  sync("a", "1");
  env->close_tail();
  BOOST_TEST(!fs::exists(tail));
  crash_and_open();
  BOOST_TEST(!env->has_tail());
  BOOST_TEST(count() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::storage
