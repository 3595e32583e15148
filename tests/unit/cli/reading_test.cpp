#include "clients/cpp/read_history.hpp"

#include "tests/support/scratch_directory.hpp"

#include <boost/test/unit_test.hpp>
#include <fstream>
#include <nlohmann/json.hpp>

using namespace signet;
using namespace signet::client_core;

namespace {

template <class Id>
Id filled(std::uint8_t byte) {
  Id out;
  out.raw.fill(byte);
  return out;
}

struct fixture {
  testing::scratch_directory scratch;
  home where{scratch.path() / "home"};
  own_identity bob = where.make_identity("bob").value();
  public_key device = filled<public_key>(7);
  cluster_id cluster = filled<cluster_id>(9);

  read_history begin() const { return read_history::begin(bob.who(), bob.directory, device, cluster).value(); }
  /// The n-th message of a lane to bob. Its link is n, and that of the one before n - 1.
  delivered_message message(int number, std::uint8_t signer = 1) const {
    const auto n = static_cast<std::uint8_t>(number);
    delivered_message out;
    out.position = inbox_position{n};
    out.signer = filled<public_key>(signer);
    out.link = filled<signet::link>(n);
    out.header.cluster = cluster;
    out.header.author = filled<permalink>(signer);
    out.header.recipient = bob.who();
    out.header.n = lane_number{n};
    out.header.previous = filled<signet::link>(static_cast<std::uint8_t>(n - 1));
    return out;
  }
};
} // namespace

BOOST_FIXTURE_TEST_SUITE(reading_tests, fixture)

BOOST_AUTO_TEST_CASE(a_lane_may_begin_anywhere_and_goes_on_without_gap) {
  auto order = begin();
  BOOST_TEST(!order.follow(message(4)));
  BOOST_TEST(!order.follow(message(5)));
  BOOST_TEST(!order.follow(message(1, 2)));
  BOOST_TEST(order.follow(message(7)).value().find("left out") != std::string::npos);
  BOOST_TEST(order.follow(message(4)).value().find("came before") != std::string::npos);
  auto other = message(6);
  other.header.previous = filled<signet::link>(99);
  BOOST_TEST(order.follow(other).has_value());
  BOOST_TEST(!order.follow(message(6)));
}

BOOST_AUTO_TEST_CASE(what_is_for_somebody_else_or_another_cluster_is_no_message_of_this_inbox) {
  auto order = begin();
  auto astray = message(1);
  astray.header.recipient = filled<permalink>(3);
  BOOST_TEST(order.follow(astray).value().find("not to you") != std::string::npos);
  auto foreign = message(1);
  foreign.header.cluster = filled<cluster_id>(3);
  BOOST_TEST(order.follow(foreign).value().find("another cluster") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(the_vectors_for_clients_hold) {
  std::ifstream file(SIGNET_SOURCE_DIR "/tests/vectors/envelope/client.json");
  const auto vectors = nlohmann::json::parse(file);
  const auto reader = permalink::parse(vectors["reader"].get<std::string>()).value();
  const auto where = cluster_id::parse(vectors["cluster_id"].get<std::string>()).value();
  for (const auto& story : vectors["stories"]) {
    const auto check = story["check"].get<std::string>();
    if (check == "author" || check == "position")
      continue; // whose key it is, the command asks the node; where an inbox goes on, the node's cursor says
    auto order = read_history::begin(reader, scratch.path() / "home", device, where).value();
    const auto& shown = story["deliveries"];
    for (std::size_t i = 0; i < shown.size(); ++i) {
      const auto entries = open_entries(from_hex(shown[i].get<std::string>()).value()).value();
      BOOST_TEST(order.follow(entries.front()).has_value() == (!check.empty() && i + 1 == shown.size()),
                 story["why"] << " " << i);
    }
  }
}

BOOST_AUTO_TEST_CASE(a_message_that_is_too_large_for_this_client_explains_a_gap) {
  auto order = begin();
  BOOST_TEST(!order.follow(message(1)));
  BOOST_TEST(!order.follow(delivered_reference{inbox_position{2}, {}, filled<signet::link>(2), 300'000}));
  BOOST_TEST(!order.follow(message(3)));
}

BOOST_AUTO_TEST_CASE(what_was_processed_is_known_to_later_runs) {
  auto first = begin();
  for (const int n : {3, 1, 2, 5})
    first.mark_processed(message(n));
  BOOST_REQUIRE(first.save());
  const auto later = begin();
  for (const int n : {1, 2, 3, 5})
    BOOST_TEST(later.was_processed(message(n)), n);
  for (const int n : {4, 6})
    BOOST_TEST(!later.was_processed(message(n)), n);
  BOOST_TEST(!later.was_processed(message(1, 2)));
  auto other = message(5);
  other.link = filled<signet::link>(99);
  BOOST_TEST(!later.was_processed(other));
}

BOOST_AUTO_TEST_CASE(after_a_restore_other_messages_under_old_numbers_are_new) {
  const auto numbered = [&](std::uint32_t n, std::uint8_t branch) {
    auto out = message(1);
    out.header.n = lane_number{n};
    out.header.time = wall_ms{branch}; // all of a batch may have one time
    out.link.raw = {branch, static_cast<std::uint8_t>(n >> 8), static_cast<std::uint8_t>(n)};
    return out;
  };
  auto before = begin();
  for (std::uint32_t n = 1; n <= 700; ++n)
    before.mark_processed(numbered(n, 1));
  BOOST_REQUIRE(before.save());
  auto after = begin();
  for (std::uint32_t n = 1; n <= 700; ++n) {
    const auto each = numbered(n, n <= 10 ? 1 : 2);
    BOOST_TEST(after.was_processed(each) == (n <= 10), n);
    after.mark_processed(each);
    BOOST_TEST(after.was_processed(each), n);
  }
}

BOOST_AUTO_TEST_CASE(the_numbers_that_an_older_release_has_kept_still_count) {
  BOOST_REQUIRE(begin().save());
  for (const auto& file : std::filesystem::directory_iterator(bob.directory / "read"))
    std::ofstream(file.path()) << "{\"" << message(3).signer.hex() << "\":{\"newest\":\"" << message(3).link.hex()
                               << "\",\"printed\":[[1,3]]}}";
  auto order = begin();
  BOOST_TEST(!order.was_processed(message(4)));
  order.mark_processed(message(4));
  for (const int n : {1, 2, 3, 4})
    BOOST_TEST(order.was_processed(message(n)), n);
}

BOOST_AUTO_TEST_CASE(a_damaged_memory_is_named) {
  auto order = begin();
  order.mark_processed(message(1));
  BOOST_REQUIRE(order.save());
  for (const auto& file : std::filesystem::directory_iterator(bob.directory / "read"))
    std::ofstream(file.path()) << "{\"x\":1}";
  const auto damaged = read_history::begin(bob.who(), bob.directory, device, cluster);
  BOOST_REQUIRE(!damaged);
  BOOST_TEST((damaged.error().code == ec::corrupt));
}

BOOST_AUTO_TEST_CASE(messages_that_a_node_took_are_kept_for_a_while_and_can_be_sent_again) {
  lane_file lane;
  for (std::uint8_t n = 1; n <= 5; ++n)
    lane.waiting.push_back({lane_number{n}, filled<signet::link>(n), bytes(10, n)});
  lane.take(3);
  BOOST_TEST(lane.taken.size() == 3U);
  BOOST_TEST(lane.take_back(lane_number{9}) == 0U);
  BOOST_TEST(lane.take_back(lane_number{2}) == 2U);
  BOOST_TEST(lane.waiting.size() == 4U);
  BOOST_TEST(value(lane.waiting.front().n) == 2U);
  BOOST_REQUIRE(where.save_lane(bob, device, cluster, bob.who(), lane));
  const auto loaded = where.load_lane(bob, device, cluster, bob.who());
  BOOST_REQUIRE(loaded);
  BOOST_TEST(loaded->taken.size() == 1U);
  lane.refuse(1);
  BOOST_TEST(value(lane.tail.n) == 4U);
  BOOST_TEST(lane.refused.size() == 1U);
  lane.waiting.assign(1'000, {lane_number{9}, filled<signet::link>(9), bytes(10'000, 9)});
  lane.take(1'000);
  BOOST_TEST(lane.taken.size() == 104U); // 1 MiB of them
  BOOST_TEST(lane.refused.empty());      // its number is taken
}

BOOST_AUTO_TEST_SUITE_END()
