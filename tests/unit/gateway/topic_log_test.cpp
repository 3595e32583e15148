// Messages that share a row of the topic log still end one by one.
#include "gateway/store/threaded_store.hpp"
#include "gateway/topics/topic_log.hpp"
#include "tests/support/scratch_directory.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace signet::gateway;

namespace {

struct stored_topic_log {
  stored_topic_log() { BOOST_REQUIRE(disk.open(directory.path() / "store")); }

  /// In one commit. A payload in upper case is retained.
  std::vector<local_message_ptr> publish(std::initializer_list<std::string> payloads) {
    std::vector<row_change> rows;
    std::vector<local_message_ptr> out;
    for (const auto& each : payloads) {
      const mqtt::publish packet{false, mqtt::qos::at_least_once, each < "a", "t", 1, {}, to_bytes(as_bytes(each))};
      out.push_back(log.append({packet, {}, source}, now, rows));
    }
    write(std::move(rows));
    return out;
  }
  void erase_unused() {
    std::vector<row_change> rows;
    log.erase_unused(0, now, rows);
    write(std::move(rows));
  }
  void write(std::vector<row_change> rows) {
    commit_rows(disk, std::move(rows), false, nullptr);
    disk.flush();
  }
  /// The first letter of each message that a new process finds.
  std::string kept() {
    topic_log loaded{stored_bytes};
    std::vector<row_change> rows;
    const auto find_source = [&](const account_id&) { return source; };
    loaded.load(disk.read(), find_source, rows);
    std::string out;
    for (const auto& [position, message] : loaded.messages())
      out += static_cast<char>(message->packet.payload.front());
    return out;
  }
  std::size_t row_count() const { return disk.read().count(table::topics); }

  const testing::scratch_directory directory;
  const wall_ms now = system_clock().wall();
  const topic_source_ptr source = std::make_shared<topic_source>(random_id<account_id>(system_random()));
  threaded_store disk;
  metric stored_bytes{};
  topic_log log{stored_bytes};
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(topic_rows, stored_topic_log)

BOOST_AUTO_TEST_CASE(a_queued_message_does_not_keep_its_neighbours) {
  auto queued = publish({"a", "b", "c"});
  BOOST_TEST(row_count() == 1U);
  BOOST_TEST(kept() == "abc");
  queued = {queued.at(1)};
  erase_unused();
  BOOST_TEST(kept() == "b");
  queued.clear();
  erase_unused();
  BOOST_TEST(row_count() == 0U);
}

BOOST_AUTO_TEST_CASE(a_large_or_retained_message_has_a_row_of_its_own) {
  publish({"a", std::string(20'000, 'b'), "c", "D", "e", "f"});
  BOOST_TEST(row_count() == 6U); // with the mark of the retained one
  BOOST_TEST(kept() == "abcDef");
  erase_unused();
  BOOST_TEST(kept() == "D");
}

BOOST_AUTO_TEST_SUITE_END()
