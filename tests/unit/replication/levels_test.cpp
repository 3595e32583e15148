// Two releases in one cluster: a node that reads a lower level stands for the older one.

#include "messages/entries/entry_kinds.hpp"
#include "storage/views/roster.hpp"
#include "tests/support/replicator_world.hpp"

namespace signet::storage {
namespace {

using testing::note;
using testing::replicator_world;

constexpr std::uint32_t level_previous = level_newest - 1;

std::uint32_t level_at(replicator_world& w, const std::string& node) {
  return w.nodes.at(node).running->cluster().level;
}

bool all_at(replicator_world& w, std::uint32_t level) {
  return std::all_of(w.nodes.begin(), w.nodes.end(), [&](const auto& each) {
    return each.second.running && each.second.running->cluster().level == level;
  });
}

void install(replicator_world& w, const std::string& node, std::uint32_t reads) {
  w.kill(node);
  w.nodes.at(node).options.reads = reads;
  w.start(node);
}

/// Three nodes of the older release.
struct older_world : replicator_world {
  explicit older_world(std::uint64_t seed, std::uint32_t reads = level_previous) : replicator_world{seed} {
    for (const auto& member : members)
      install(*this, member.address, reads);
    wait_for_leader();
    BOOST_REQUIRE(run_until([&] { return all_at(*this, reads); }, 1'000));
  }
};

/// An entry of a kind that no release knows yet.
bytes unknown_entry() {
  auto out = note(1);
  out[24] = 77;
  return out;
}

bool alarmed(const replicator_world& w, std::string_view about) {
  return std::any_of(w.alarms.begin(), w.alarms.end(),
                     [&](const auto& each) { return each.find(about) != std::string::npos; });
}

} // namespace

BOOST_AUTO_TEST_SUITE(levels)

BOOST_AUTO_TEST_CASE(the_kind_of_an_entry_is_read_without_its_content) {
  BOOST_TEST(entry_kind_number(founded_entry(testing::world_cluster)).value() == 0);
  BOOST_TEST(entry_kind_number(note(1)).value() == static_cast<std::uint16_t>(entry_kind::security_events));
  BOOST_TEST(entry_kind_number(level_raised_entry(2)).value() == static_cast<std::uint16_t>(entry_kind::level_raised));
  BOOST_TEST(entry_kind_number(unknown_entry()).value() == 77);
  BOOST_TEST(!entry_kind_number(bytes(7)));
  BOOST_TEST(check_readable(level_raised_entry(level_newest)).has_value());
  BOOST_TEST((check_readable(level_raised_entry(level_newest + 1)).error().code == ec::wrong_format));
  BOOST_TEST((check_readable(unknown_entry()).error().code == ec::wrong_format));
}

BOOST_AUTO_TEST_CASE(the_level_rises_when_the_last_member_reads_it_in_every_order_and_under_load) {
  std::vector<std::string> order{"a", "b", "c"};
  std::uint64_t seed = 1;
  do {
    older_world w(seed++);
    std::uint64_t number = 0;
    for (const auto& node : order) {
      BOOST_TEST(all_at(w, level_previous));
      BOOST_REQUIRE(w.propose(w.wait_for_leader(), ++number, true).has_value());
      w.run(50);
      install(w, node, level_newest);
      BOOST_REQUIRE(w.propose(w.wait_for_leader(), ++number, true).has_value());
      w.run(node == order.back() ? 3'000 : 500);
    }
    BOOST_TEST(all_at(w, level_newest));
    w.check_agreement();
    for (std::uint64_t each = 1; each <= number; ++each)
      BOOST_TEST(w.notes("a").count(each) == 1U);
    BOOST_TEST(w.alarms.empty());
  } while (std::next_permutation(order.begin(), order.end()));
}

BOOST_AUTO_TEST_CASE(a_node_goes_back_to_the_older_release_until_the_level_has_risen) {
  older_world w(7);
  install(w, "a", level_newest);
  w.run(1'000);
  install(w, "a", level_previous);
  w.wait_for_leader();
  BOOST_TEST(all_at(w, level_previous));
  for (const auto* node : {"a", "b", "c"})
    install(w, node, level_newest);
  w.wait_for_leader();
  BOOST_REQUIRE(w.run_until([&] { return all_at(w, level_newest); }, 5'000));
  w.kill("a");
  auto older = w.nodes.at("a").options;
  older.reads = level_previous;
  BOOST_TEST((replicator::open(older, steady_ms{w.now}, testing::world_noon).error().code == ec::wrong_format));
  const auto format = [&] {
    w.start("a");
    return find_format(w.nodes.at("a").running->store().read()).value();
  }();
  BOOST_TEST(format.min_reader == format_version); // what the older program looks at
}

BOOST_AUTO_TEST_CASE(who_is_put_back_before_it_has_heard_of_the_rise_gets_nothing_and_is_named) {
  older_world w(8);
  for (const auto* node : {"a", "b", "c"})
    install(w, node, level_newest);
  const auto leader = w.wait_for_leader();
  const auto late = w.another(leader);
  w.lose = [&](const std::string&, const outgoing_frame& frame) {
    const auto* said = std::get_if<peer::consensus>(&frame.what.body);
    return frame.to == late && said != nullptr && std::holds_alternative<raft::append_entries>(said->message);
  };
  BOOST_REQUIRE(
      w.run_until([&] { return level_at(w, w.leader().empty() ? leader : w.leader()) == level_newest; }, 10'000));
  w.lose = nullptr;
  BOOST_REQUIRE(level_at(w, late) == level_previous);
  install(w, late, level_previous);
  const auto before = w.nodes.at(late).running->picture().last;
  BOOST_REQUIRE(w.propose(w.wait_for_leader(), 1, true).has_value());
  w.run(3'000);
  BOOST_TEST((w.answer_of(1) && w.answer_of(1)->outcome.has_value()));
  BOOST_TEST(value(w.nodes.at(late).running->picture().last) == value(before));
  BOOST_TEST(alarmed(w, "node " + late + " runs an older release"));
  install(w, late, level_newest);
  BOOST_REQUIRE(w.run_until([&] { return all_at(w, level_newest) && w.notes(late).contains(1); }, 5'000));
}

BOOST_AUTO_TEST_CASE(a_leader_that_dies_with_the_rise_on_a_minority_leaves_a_cluster_that_rises_later) {
  older_world w(9);
  for (const auto* node : {"a", "b", "c"})
    install(w, node, level_newest);
  const auto carries_the_rise = [](const outgoing_frame& frame) {
    const auto* said = std::get_if<peer::consensus>(&frame.what.body);
    const auto* append = said ? std::get_if<raft::append_entries>(&said->message) : nullptr;
    return append && std::any_of(append->entries.begin(), append->entries.end(), [](const raft::entry& each) {
             return each.type == raft::entry_type::command &&
                    entry_kind_number(each.payload) == static_cast<std::uint16_t>(entry_kind::level_raised);
           });
  };
  std::string proposer;
  w.lose = [&](const std::string& from, const outgoing_frame& frame) {
    if (!carries_the_rise(frame))
      return false;
    proposer = from;
    return true;
  };
  BOOST_REQUIRE(w.run_until([&] { return !proposer.empty(); }, 10'000));
  w.kill(proposer);
  w.lose = nullptr;
  w.wait_for_leader();
  w.run(2'000);
  for (const auto& [name, node] : w.nodes)
    if (node.running)
      BOOST_TEST(level_at(w, name) == level_previous); // somebody is missing who has not been asked
  w.start(proposer);
  BOOST_REQUIRE(w.run_until([&] { return all_at(w, level_newest); }, 10'000));
  w.check_agreement();
}

BOOST_AUTO_TEST_CASE(a_new_log_gets_the_newest_level_and_its_policy_first_although_a_founder_is_late) {
  const auto policy = roster_changed_entry({.node = "a", .rule = admission_rule::invitation});
  // The first leader dies after it has replicated only this many of its commands.
  for (std::size_t replicated = 0; replicated <= 3; ++replicated) {
    replicator_world w(20 + replicated);
    for (auto& [name, node] : w.nodes) {
      node.options.store.first_entries.founding_policy = policy;
      node.options.store.append_bytes_max = 1; // one entry in each message
      install(w, name, level_newest);
    }
    std::string first;
    w.lose = [&](const std::string& from, const outgoing_frame& frame) {
      const auto* said = std::get_if<peer::consensus>(&frame.what.body);
      const auto* append = said ? std::get_if<raft::append_entries>(&said->message) : nullptr;
      if (append == nullptr)
        return false;
      first = from;
      return value(append->prev_index) + append->entries.size() + 3 >
             value(w.nodes.at(from).running->picture().last) + replicated;
    };
    BOOST_REQUIRE(w.run_until([&] { return !first.empty(); }, 10'000));
    w.run(100);
    w.kill(first);
    w.lose = nullptr;
    const auto leader = w.wait_for_leader();
    w.run(500);
    BOOST_TEST(level_at(w, leader) == level_newest);
    BOOST_TEST((read_roster_rules(w.nodes.at(leader).running->store().read()).admission == admission_rule::invitation));
  }
}

BOOST_AUTO_TEST_CASE(an_old_log_rises_to_the_minimum_with_a_majority_stays_open_and_refuses_an_old_node) {
  for (std::uint32_t old = level_first; old < level_served_min; ++old) {
    older_world w(30 + old, old);
    BOOST_REQUIRE(w.propose(w.leader(), 1, true).has_value());
    w.run(500);
    BOOST_REQUIRE(all_at(w, old));
    for (const auto* node : {"a", "b"}) {
      w.nodes.at(node).options.store.first_entries.founding_policy =
          roster_changed_entry({.node = node, .rule = admission_rule::closed});
      install(w, node, level_newest);
    }
    const auto before = w.nodes.at("c").running->picture().last;
    w.run(5'000);
    BOOST_TEST(level_at(w, "a") == level_served_min);
    BOOST_TEST(level_at(w, "b") == level_served_min);
    BOOST_TEST(!has_roster_rules(w.nodes.at("a").running->store().read()));
    BOOST_TEST(value(w.nodes.at("c").running->picture().last) == value(before));
    BOOST_TEST(alarmed(w, "a: node c runs an older release"));
    BOOST_TEST(alarmed(w, "its link is refused"));
    install(w, "c", level_newest);
    BOOST_REQUIRE(w.run_until([&] { return all_at(w, level_newest); }, 10'000));
    w.run(500);
    w.check_agreement();
  }
}

BOOST_AUTO_TEST_CASE(an_unknown_kind_of_entry_stops_nobody) {
  replicator_world w(10);
  const auto leader = w.wait_for_leader();
  const auto follower = w.another(leader);
  const auto entry = unknown_entry();
  BOOST_TEST((w.nodes.at(follower).running->propose({share(entry), false, false}, steady_ms{w.now}).error().code ==
              ec::wrong_format));

  // From a follower of a later release.
  w.run(1'500);
  const auto last = w.nodes.at(leader).running->picture().last;
  w.nodes.at(leader).running->receive(
      follower, {raft::server_id{}, {}, term{1}, peer::proposals{{{peer::forward_ticket{9}, false, entry}}}});
  w.run(500);
  BOOST_TEST(value(w.nodes.at(leader).running->picture().last) == value(last));

  // From a leader of a later release.
  const auto& core = w.nodes.at(leader).running->consensus();
  const auto end = w.nodes.at(follower).running->picture().last;
  raft::append_entries append;
  append.term = core.current_term();
  append.prev_index = end;
  append.prev_term = core.current_term();
  append.entries.push_back({core.current_term(), raft::entry_type::command, entry});
  const auto self = w.nodes.at(leader).running->picture().self;
  w.nodes.at(follower).running->receive(leader, {self, w.nodes.at(follower).running->picture().self,
                                                 core.current_term(), peer::consensus{std::move(append), {}}});
  w.run(500);
  BOOST_TEST(alarmed(w, "which a newer release has written"));
  BOOST_TEST(value(w.nodes.at(follower).running->picture().last) == value(end));
  w.check_agreement();
}

BOOST_AUTO_TEST_CASE(members_tell_each_other_how_they_are_once_a_second) {
  replicator_world w(11);
  w.wait_for_leader();
  std::map<std::string, std::size_t> told;
  w.lose = [&](const std::string& from, const outgoing_frame& frame) {
    told[from] += std::holds_alternative<peer::vitals>(frame.what.body);
    return false;
  };
  w.run(10'000);
  for (const auto& [name, count] : told)
    BOOST_TEST((count >= 18 && count <= 22), name << " told " << count); // to two others
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::storage
