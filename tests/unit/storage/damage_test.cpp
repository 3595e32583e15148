// Bits that flip in a data file: whatever they hit, nothing wrong is read, and no row is taken for absent.

#include "storage/lmdb/damage.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "storage/tables/tables.hpp"
#include "storage/verification/store_scrub.hpp"
#include "tests/support/scratch_directory.hpp"

#include <atomic>
#include <boost/test/unit_test.hpp>
#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <fstream>
#include <map>
#include <random>
#include <sys/mman.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

namespace signet::storage {
namespace {

namespace fs = std::filesystem;
using testing::scratch_directory;

constexpr table_ref alpha{0, "alpha"}, beta{1, "beta"};
const std::vector<table_ref> both{alpha, beta};

enum class found : int { nothing = 0, damage = 1, wrong = 2, hidden = 3 };

std::string key_of(int n) { return "key " + std::to_string(n * 7'919 % 100'000); }
std::string value_of(int n) {
  return std::string(static_cast<std::size_t>(n * 37 % 300), static_cast<char>('a' + n % 26)) + std::to_string(n);
}
constexpr int rows = 600;

/// Reads everything that was written, and beside it.
found read_all(const fs::path& directory) {
  auto env = environment::open({.directory = directory, .map_bytes = 64ULL << 30}, both); // as a node's
  if (!env)
    return found::damage;
  try {
    const auto txn = (*env)->read();
    for (int n = 0; n < rows; ++n) {
      const auto value = txn.get(n % 2 ? alpha : beta, as_bytes(key_of(n)));
      if (!value)
        return found::hidden;
      if (as_text(*value) != value_of(n))
        return found::wrong;
      (void)txn.get(n % 2 ? beta : alpha, as_bytes(key_of(n)));
    }
  } catch (const storage_failure& why) {
    return is_damage(why.code()) ? found::damage : found::wrong;
  }
  return found::nothing;
}

BOOST_AUTO_TEST_SUITE(damage)

BOOST_AUTO_TEST_CASE(no_flipped_bit_changes_or_hides_a_row) {
  scratch_directory scratch{fs::exists("/dev/shm") ? "/dev/shm" : nullptr};
  const auto data = scratch.path() / "data.mdb";
  {
    auto env = environment::open({.directory = scratch.path(), .map_bytes = 64 << 20}, both);
    BOOST_REQUIRE(env.has_value());
    for (int from = 0; from < rows; from += 100) { // pages of earlier transactions are free now
      auto txn = (*env)->write();
      for (int n = from; n < from + 100; ++n)
        txn.put(n % 2 ? alpha : beta, as_bytes(key_of(n)), as_bytes(value_of(n)));
      txn.commit();
    }
  }
  const char* wanted = std::getenv("SIGNET_FLIPS");
  const int flips = wanted ? std::atoi(wanted) : 40;
  std::mt19937_64 random{7};
  std::map<int, int> outcomes;
  const int file = ::open(data.c_str(), O_RDWR | O_CLOEXEC);
  for (int i = 0; i < flips; ++i) {
    const auto at = static_cast<off_t>(random() % fs::file_size(data));
    std::uint8_t whole = 0;
    BOOST_REQUIRE(::pread(file, &whole, 1, at) == 1);
    const auto spoilt = static_cast<std::uint8_t>(whole ^ 1U << random() % 8);
    BOOST_REQUIRE(::pwrite(file, &spoilt, 1, at) == 1);
    const auto pid = ::fork();
    if (pid == 0) {
      ::close(STDERR_FILENO);
      exit_on_map_fault(scratch.path());
      ::_exit(static_cast<int>(read_all(scratch.path())));
    }
    int status = 0;
    ::waitpid(pid, &status, 0);
    const int outcome = WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
    ++outcomes[outcome];
    BOOST_TEST(
        (outcome == static_cast<int>(found::nothing) || outcome == static_cast<int>(found::damage) || outcome == 71),
        "bit " << (whole ^ spoilt) << " of byte " << at << " (page " << at / 4096 << ", " << at % 4096
               << "): " << outcome);
    BOOST_REQUIRE(::pwrite(file, &whole, 1, at) == 1);
  }
  ::close(file);
  for (const auto& [outcome, count] : outcomes)
    BOOST_TEST_MESSAGE("outcome " << outcome << ": " << count);
  BOOST_TEST(outcomes[static_cast<int>(found::damage)] > flips / 10);
}

/// The last row of an inbox gives the next position: a wrong one makes this node's state another than that of its
/// peers.
BOOST_AUTO_TEST_CASE(no_search_is_led_past_a_row_whose_key_was_hit) {
  for (const char hit : {'0', 'z'}) {
    const scratch_directory scratch;
    const environment_options how{.directory = scratch.path(), .map_bytes = 64 << 20};
    {
      auto env = environment::open(how, both);
      auto txn = (*env)->write();
      for (const auto* key : {"inbox a 1", "inbox b 1", "inbox b 2", "inbox c 1"})
        txn.put(alpha, as_bytes(key), as_bytes("value"));
      txn.commit();
    }
    std::fstream file{scratch.path() / "data.mdb", std::ios::binary | std::ios::in | std::ios::out};
    const std::string raw{std::istreambuf_iterator<char>{file}, {}};
    file.seekp(static_cast<std::streamoff>(raw.find("inbox b 2") + 6)).put(hit).flush();
    auto env = environment::open(how, both);
    auto txn = (*env)->write();
    BOOST_CHECK_THROW((void)txn.last_with_prefix(alpha, as_bytes("inbox b")), storage_failure);
    BOOST_CHECK_THROW((void)txn.at_or_after(alpha, as_bytes("inbox b 2")), storage_failure);
    BOOST_CHECK_THROW((void)txn.erase(alpha, as_bytes("inbox b 2")), storage_failure);
  }
}

BOOST_AUTO_TEST_CASE(a_patrol_reads_every_row_and_names_the_one_that_is_damaged) {
  scratch_directory scratch;
  const auto tables = all_tables();
  const environment_options how{.directory = scratch.path(), .map_bytes = 64 << 20};
  {
    auto env = environment::open(how, tables);
    BOOST_REQUIRE(env.has_value());
    auto txn = (*env)->write();
    for (int n = 0; n < rows; ++n)
      txn.put(tables[static_cast<std::size_t>(n) % 3], as_bytes(key_of(n)), as_bytes(value_of(n)));
    txn.put(tables.back(), as_bytes("victim"), as_bytes("easy to find"));
    txn.commit();
    store_scrub whole{**env};
    for (int pass = 0; pass < 2; ++pass) {
      std::uint64_t seen = 0;
      for (bool over = false; !over;) {
        const auto read = whole.next(10'000);
        seen += read.rows;
        over = read.pass_done;
      }
      BOOST_TEST(seen == rows + 1U);
    }
  }
  std::fstream file{scratch.path() / "data.mdb", std::ios::binary | std::ios::in | std::ios::out};
  const std::string raw{std::istreambuf_iterator<char>{file}, {}};
  file.clear();
  const auto key_at = raw.find("victim"); // the value follows, and may be encrypted
  BOOST_REQUIRE(key_at != std::string::npos);
  const auto in_value = key_at + 16;
  file.seekp(static_cast<std::streamoff>(in_value));
  file.put(static_cast<char>(raw[in_value] ^ 1));
  file.close();
  auto env = environment::open(how, tables);
  BOOST_REQUIRE(env.has_value());
  store_scrub spoilt{**env};
  BOOST_CHECK_EXCEPTION(while (!spoilt.next().pass_done){}, storage_failure, [](const storage_failure& why) {
    return is_damage(why.code()) &&
           std::string_view{why.what()}.find(to_hex(as_bytes("victim"))) != std::string_view::npos;
  });
}

BOOST_AUTO_TEST_CASE(a_scrub_finds_a_damaged_key_in_a_branch_page) {
  scratch_directory scratch;
  const auto tables = all_tables();
  const environment_options how{.directory = scratch.path(), .map_bytes = 64 << 20};
  {
    auto env = environment::open(how, tables);
    BOOST_REQUIRE(env.has_value());
    auto txn = (*env)->write();
    for (int n = 0; n < rows; ++n)
      txn.put(tables.front(), as_bytes("key " + std::to_string(1'000 + n)), as_bytes(value_of(n)));
    txn.commit();
  }
  std::fstream file{scratch.path() / "data.mdb", std::ios::binary | std::ios::in | std::ios::out};
  const std::string raw{std::istreambuf_iterator<char>{file}, {}};
  file.clear();
  constexpr std::size_t page_flags_at = 10, last_digit_at = 7;
  constexpr char branch_page = 1;
  const auto page_bytes = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  auto key_at = raw.find("key 1");
  while (key_at != std::string::npos && raw[key_at - key_at % page_bytes + page_flags_at] != branch_page)
    key_at = raw.find("key 1", key_at + 1);
  BOOST_REQUIRE(key_at != std::string::npos);
  file.seekp(static_cast<std::streamoff>(key_at + last_digit_at));
  file.put('~');
  file.close();
  auto env = environment::open(how, tables);
  BOOST_REQUIRE(env.has_value());
  BOOST_CHECK_EXCEPTION(store_scrub{**env}.next(), storage_failure,
                        [](const storage_failure& why) { return is_damage(why.code()); });
}

/// As this program again, with a word that makes it end at once.
void prepare_rebuild(const fs::path& data) {
  std::string self = "damage_test", word = "--list_content=DOT", quiet = "--log_sink=/dev/null";
  char* arguments[] = {self.data(), word.data(), quiet.data(), nullptr};
  remember_start(3, arguments);
  rebuild_on_damage(data);
  ::close(STDERR_FILENO);
  ::close(STDOUT_FILENO);
}

BOOST_AUTO_TEST_CASE(a_process_begins_anew_while_it_is_starting_threads) {
  const scratch_directory scratch;
  for (int round = 0; round < 30; ++round) {
    const auto pid = ::fork();
    if (pid == 0) {
      prepare_rebuild(scratch.path());
      std::atomic<int> started{0};
      std::thread{[&] {
        for (;;)
          std::thread{[&] { ++started; }}.join(); // a refusal ends the process by a signal
      }}.detach();
      while (started < 20)
        std::this_thread::yield();
      (void)::signal(SIGABRT, SIG_DFL);
      leave_damaged("table x, key 00", 71);
    }
    int status = 0;
    ::waitpid(pid, &status, 0);
    BOOST_REQUIRE(WIFEXITED(status) && WEXITSTATUS(status) != 71);
  }
}

BOOST_AUTO_TEST_CASE(a_process_that_meets_damage_begins_anew_and_one_that_meets_a_full_disk_does_not) {
  for (const auto code : {ec::corrupt, ec::disk_full}) {
    scratch_directory scratch;
    const auto pid = ::fork();
    if (pid == 0) {
      prepare_rebuild(scratch.path());
      note_damage({code, "table x, key 00"});
      leave_process(71);
    }
    int status = 0;
    ::waitpid(pid, &status, 0);
    BOOST_REQUIRE(WIFEXITED(status));
    BOOST_TEST((WEXITSTATUS(status) == 71) == (code != ec::corrupt));
    const auto notes = find_damage(scratch.path());
    BOOST_REQUIRE(notes.size() == (code == ec::corrupt ? 1U : 0U));
    if (!notes.empty())
      BOOST_TEST(notes[0].what == "table x, key 00");
    forget_damage(scratch.path());
    BOOST_TEST(find_damage(scratch.path()).empty());
  }
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace
} // namespace signet::storage
