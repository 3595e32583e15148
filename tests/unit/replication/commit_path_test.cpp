// What a message costs in commits and round trips, counted in virtual time.

#include "storage/replica/apply_delay.hpp"
#include "tests/support/replicator_world.hpp"
#include "tests/support/view_world.hpp"

namespace signet::storage {
namespace {

/// Three nodes that are 1 ms apart, and an author who writes to herself.
struct authoring {
  testing::replicator_world w{3};
  signet::testing::seeded_random random{3};
  signet::testing::person author = signet::testing::person::make(random);
  std::uint64_t asked = 0;
  std::string leader = w.wait_for_leader();

  authoring() {
    w.overtaking = false;
    w.delay_ms = 1;
    BOOST_REQUIRE(ask(leader, author.entry()).outcome->code == ec::ok);
    w.run(2'000);
  }

  testing::world_answer ask(const std::string& node, bytes entry) {
    auto& at = w.nodes.at(node);
    at.asked[at.running->propose({share(std::move(entry)), false, true}, steady_ms{w.now}).value()] = ++asked;
    BOOST_REQUIRE(w.run_until([&] { return w.answer_of(asked) != nullptr; }, 1'000));
    return *w.answer_of(asked);
  }

  bytes next_batch() {
    message_draft draft;
    draft.cluster = testing::world_cluster;
    draft.author = draft.recipient = author.id();
    draft.time = wall_ms{1};
    return batch_entry(signet::testing::must(make_batch(author.sign, {&draft, 1}, author.tails)).serialised);
  }

  std::uint64_t inbox_at(const std::string& node) {
    return value(read_inbox_head(w.nodes.at(node).running->store().read(), author.id()));
  }
};

/// Entries that a leader gets committed within one round trip of 40 ms.
std::size_t committed_in_a_round_trip(std::size_t entries) {
  testing::replicator_world w{4};
  w.overtaking = false;
  const auto leader = w.wait_for_leader();
  w.run(500);
  w.delay_ms = 20;
  for (std::uint64_t number = 1; number <= entries; ++number)
    BOOST_REQUIRE(w.propose(leader, number).has_value());
  w.run(60);
  return w.answers.size();
}

} // namespace

BOOST_AUTO_TEST_SUITE(commit_path)

BOOST_FIXTURE_TEST_CASE(a_message_is_answered_after_one_commit_on_any_node, authoring) {
  for (int round = 0; round < 4; ++round) // with and without a delayed apply
    for (const auto& node : {leader, w.another(leader)}) {
      const auto before = w.nodes.at(node).commits;
      const auto answer = ask(node, next_batch());
      BOOST_REQUIRE(answer.outcome->all_good());
      BOOST_TEST(answer.commits == before + 1);
      BOOST_TEST(value(answer.applied) < value(answer.outcome->index));
      BOOST_TEST(value(w.nodes.at(node).running->promised()) == value(answer.outcome->index));
      w.run(apply_delay::wait_ms + 1);
      BOOST_TEST(inbox_at(node) == asked - 1);
      w.run(20);
    }
  w.check_agreement();
}

BOOST_FIXTURE_TEST_CASE(consecutive_messages_cost_each_node_one_commit, authoring) {
  constexpr std::size_t messages = 50;
  for (auto& [name, node] : w.nodes)
    node.commits = 0;
  for (std::size_t i = 0; i < messages; ++i)
    BOOST_REQUIRE(ask(leader, next_batch()).outcome->all_good());
  w.run(20);
  for (const auto& [name, node] : w.nodes) {
    BOOST_TEST(node.commits == messages + 1, name << " made " << node.commits << " commits");
    BOOST_TEST(inbox_at(name) == messages);
  }
  w.check_agreement();
}

BOOST_FIXTURE_TEST_CASE(a_refusal_and_any_other_entry_are_answered_only_when_they_are_visible, authoring) {
  (void)next_batch();
  for (const auto& entry : {next_batch(), testing::note(1)}) {
    const auto answer = ask(leader, entry);
    BOOST_TEST(value(answer.applied) >= value(answer.outcome->index));
  }
  BOOST_TEST(!w.answer_of(asked - 1)->outcome->all_good());
  BOOST_TEST(value(w.nodes.at(leader).running->promised()) == 0U);
}

BOOST_FIXTURE_TEST_CASE(an_answered_message_survives_if_no_node_has_applied_it, authoring) {
  BOOST_REQUIRE(ask(leader, next_batch()).outcome->all_good());
  for (const auto& [name, node] : w.nodes) {
    BOOST_TEST(inbox_at(name) == 0U);
    w.kill(name);
  }
  for (const auto& [name, node] : w.nodes)
    if (name != leader)
      w.start(name);
  BOOST_TEST(w.run_until([&] { return inbox_at(w.another(leader)) == 1; }, 5'000));
}

BOOST_FIXTURE_TEST_CASE(what_was_promised_is_applied_although_the_disk_has_filled_since, authoring) {
  BOOST_REQUIRE(ask(leader, next_batch()).outcome->all_good());
  BOOST_TEST(inbox_at(leader) == 0U);
  w.disk_free_bytes[leader] = 0;
  w.run(apply_delay::wait_ms + 1);
  BOOST_TEST(inbox_at(leader) == 1U);
}

BOOST_AUTO_TEST_CASE(waiting_in_vain_becomes_rare_and_one_success_restores_it) {
  apply_delay delay;
  steady_ms now{1'000};
  std::size_t waits = 0;
  const auto opportunity = [&](bool append_follows) {
    now = now + 100;
    const bool waited = delay.should_wait(now);
    waits += waited;
    BOOST_TEST((!waited || !delay.should_wait(now + apply_delay::wait_ms)));
    delay.end(append_follows);
  };
  for (int i = 0; i < 1'000; ++i)
    opportunity(false);
  BOOST_TEST(waits < 25U);
  waits = 0;
  for (int i = 0; i < 1'000; ++i)
    opportunity(true);
  BOOST_TEST(waits >= 1'000 - apply_delay::skipped_max);
}

BOOST_AUTO_TEST_CASE(a_long_link_carries_thousands_of_entries_in_one_round_trip) {
  BOOST_TEST(committed_in_a_round_trip(3'000) == 3'000U);
}

BOOST_AUTO_TEST_CASE(a_member_that_lacks_more_than_the_window_gets_it_in_bounded_steps) {
  constexpr std::size_t window_bytes = 100'000, entry_bytes = 200, entries = 3'000;
  testing::replicator_world w{5};
  w.overtaking = false;
  for (auto& [name, node] : w.nodes) {
    w.kill(name);
    node.options.store.window_bytes_max = window_bytes;
    w.start(name);
  }
  const auto leader = w.wait_for_leader(), away = w.another(leader);
  w.run(500);
  w.cut(away);
  for (std::uint64_t number = 1; number <= entries; ++number) {
    BOOST_REQUIRE(w.propose(leader, number, false, entry_bytes).has_value());
    if (number % 200 == 0)
      w.run(20);
  }
  // Without the member's position, the leader cannot ship; what arrives then comes from consensus alone.
  std::size_t largest = 0, positions = 0;
  w.lose = [&](const std::string& from, const outgoing_frame& frame) {
    if (const auto* said = std::get_if<peer::consensus>(&frame.what.body); said != nullptr && frame.to == away)
      if (const auto* append = std::get_if<raft::append_entries>(&said->message))
        largest = std::max(largest, append->entries.size());
    return from == away && std::holds_alternative<peer::position>(frame.what.body) && ++positions > 2;
  };
  w.heal();
  BOOST_TEST(
      w.run_until([&] { return w.nodes[away].running->applied() >= w.nodes[leader].running->applied(); }, 10'000));
  BOOST_TEST(largest > 0U);
  BOOST_TEST(largest <= window_bytes / entry_bytes);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::storage
