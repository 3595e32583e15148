// A refusal says that nothing was taken. So it must never be given for what stands in the log.

#include "tests/support/replicator_world.hpp"

namespace signet::storage {
namespace {

using testing::replicator_world;

constexpr std::uint64_t low = 2ULL << 30;  ///< new messages are refused; what may use the reserve is not
constexpr std::uint64_t full = 1ULL << 20; ///< nothing goes any more

std::string told(const testing::world_answer* answer) {
  return answer == nullptr ? "nothing" : answer->outcome ? "written" : std::string{name(answer->outcome.error().code)};
}

/// The leader appends what a follower hands in, its answer is lost, and no majority has room when it is asked again.
std::string lose_an_answer_and_fill_the_disks(std::uint64_t free_bytes) {
  replicator_world w(11);
  const auto leader = w.wait_for_leader();
  const auto follower = w.another(leader);
  w.lose = [&](const std::string& from, const outgoing_frame& frame) {
    if (!w.disk_free_bytes.empty() || from != leader || frame.to != follower ||
        !std::holds_alternative<peer::proposals_answered>(frame.what.body))
      return false;
    for (const auto& [name, node] : w.nodes)
      if (name != follower)
        w.disk_free_bytes[name] = free_bytes;
    return true;
  };
  BOOST_REQUIRE(w.propose(follower, 1, true).has_value());
  BOOST_TEST(w.run_until([&] { return w.answer_of(1) != nullptr; }, 9'000));
  BOOST_TEST(w.disk_free_bytes.size() == 2u);
  BOOST_TEST(w.notes(follower)[1] >= 1u);
  return told(w.answer_of(1));
}

} // namespace

BOOST_AUTO_TEST_SUITE(refusals)

BOOST_AUTO_TEST_CASE(what_a_leader_has_appended_is_not_refused_when_disks_run_low_before_it_is_asked_again) {
  BOOST_TEST(lose_an_answer_and_fill_the_disks(low) == "written");
  BOOST_TEST(lose_an_answer_and_fill_the_disks(full) == "unknown_outcome");
}

BOOST_AUTO_TEST_CASE(what_a_lost_leader_has_appended_is_not_refused_by_the_next_one_whose_disk_is_low) {
  std::size_t written = 0, unknown = 0, refused = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    replicator_world w(seed);
    const auto leader = w.wait_for_leader();
    const auto follower = w.another(leader);
    BOOST_REQUIRE(w.propose(follower, 1, true).has_value());
    w.run(seed % 12);
    for (const auto& [name, node] : w.nodes)
      if (name != leader)
        w.disk_free_bytes[name] = seed % 2 == 0 ? low : full;
    w.kill(leader);
    BOOST_TEST(w.run_until([&] { return w.answer_of(1) != nullptr; }, 9'000), "seed " << seed);
    w.run(200);
    const auto what = told(w.answer_of(1));
    const bool stands = w.notes(follower).contains(1);
    written += what == "written";
    unknown += what == "unknown_outcome";
    refused += what == "disk_full";
    BOOST_TEST((what == "unknown_outcome" || stands == (what == "written")), "seed " << seed << ": " << what);
  }
  BOOST_TEST(written > 0u);
  BOOST_TEST(unknown > 0u);
  BOOST_TEST_MESSAGE(written << " written, " << unknown << " unknown, " << refused << " refused");
}

/// Frames are lost, nodes killed and cut off, disks run low and get room again, while every node proposes.
BOOST_AUTO_TEST_CASE(what_is_refused_never_stands_and_what_is_answered_does_whatever_happens) {
  std::size_t written = 0, unknown = 0, refused = 0;
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    replicator_world w(seed);
    w.wait_for_leader();
    const auto any = [&] { return std::next(w.nodes.begin(), static_cast<std::ptrdiff_t>(w.random() % 3))->first; };
    const auto start_all = [&] {
      for (const auto& [name, node] : w.nodes)
        if (!node.running)
          w.start(name);
    };
    w.lose = [&](const std::string&, const outgoing_frame&) { return w.random() % 20 == 0; };
    std::uint64_t number = 0;
    std::set<std::uint64_t> refused_at_once;
    for (int round = 0; round < 80; ++round) {
      for (const auto& [name, node] : w.nodes) {
        if (!node.running)
          continue;
        ++number;
        if (!w.propose(name, number, number % 2 == 0))
          refused_at_once.insert(number);
      }
      switch (w.random() % 16) {
        case 0: start_all(), w.kill(any()); break;
        case 1: start_all(); break;
        case 2: w.heal(), w.cut(any()); break;
        case 3: w.heal(); break;
        case 4: w.disk_free_bytes[any()] = low; break;
        case 5: w.disk_free_bytes[any()] = full; break;
        case 6: w.disk_free_bytes.clear(); break;
        default: break;
      }
      w.run(w.random() % 100);
    }
    w.lose = nullptr;
    w.disk_free_bytes.clear();
    w.heal();
    start_all();
    w.run(9'000);
    w.check_agreement();
    auto notes = w.notes("a");
    refused += refused_at_once.size();
    for (const auto note : refused_at_once)
      BOOST_TEST(notes[note] == 0u, "seed " << seed << ", note " << note);
    for (const auto& each : w.answers) {
      const auto what = told(&each);
      const auto times = notes[each.note];
      const bool is_true = what == "written" ? times > 0 : what == "unknown_outcome" || times == 0;
      BOOST_TEST(is_true,
                 "seed " << seed << ", note " << each.note << ": " << what << ", and it stands " << times << " times");
      BOOST_TEST((times <= 1 || each.note % 2 == 0), "seed " << seed << ": note " << each.note << " is doubled");
      ++(what == "written" ? written : what == "unknown_outcome" ? unknown : refused);
    }
  }
  BOOST_TEST(written > 0u);
  BOOST_TEST(unknown > 0u);
  BOOST_TEST(refused > 0u);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::storage
