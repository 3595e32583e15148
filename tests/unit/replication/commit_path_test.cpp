// What a message costs in flushes and round trips, counted in virtual time.

#include "messages/util/failpoints.hpp"
#include "tests/support/replicator_world.hpp"
#include "tests/support/view_world.hpp"

namespace signet::storage {
namespace {

/// Three nodes that are 1 ms apart, and an author who writes to herself.
struct authoring {
  static constexpr std::uint64_t commit_every_ms = 1'000;
  testing::replicator_world w{3};
  signet::testing::seeded_random random{3};
  signet::testing::person author = signet::testing::person::make(random);
  std::uint64_t asked = 0;
  std::string leader;
  std::set<std::string> with_clients;
  std::size_t frames = 0; ///< of consensus and forwarding, without the periodic ones that compare the nodes

  authoring() {
    for (auto& [name, node] : w.nodes) {
      w.kill(name);
      node.options.has_clients = [this, name = name] { return with_clients.contains(name); };
      node.options.store.commit_every_ms = commit_every_ms;
      w.start(name);
    }
    leader = w.wait_for_leader();
    w.overtaking = false;
    w.delay_ms = 1;
    BOOST_REQUIRE(ask(leader, author.entry()).outcome->code == ec::ok);
    w.run(4 * commit_every_ms);
  }

  void settle() { w.run(commit_notice_delay_ms + 5); }

  void start_counting() {
    for (auto& [name, node] : w.nodes)
      node.commits = 0;
    frames = 0;
    w.lose = [this](const std::string&, const outgoing_frame& frame) {
      const auto& body = frame.what.body;
      frames += !std::holds_alternative<peer::checkpoint>(body) && !std::holds_alternative<peer::vitals>(body);
      return false;
    };
  }

  /// Sends one message after the other, and counts from the first one on.
  void send_in_turn(const std::string& from, std::size_t messages) {
    start_counting();
    for (std::size_t i = 0; i < messages; ++i)
      BOOST_REQUIRE(ask(from, next_batch()).outcome->all_good());
    settle();
  }

  void propose(const std::string& node, bytes entry) {
    auto& at = w.nodes.at(node);
    at.asked[at.running->propose({share(std::move(entry)), false, true}, steady_ms{w.now}).value()] = ++asked;
  }

  testing::world_answer ask(const std::string& node, bytes entry) {
    propose(node, std::move(entry));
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

BOOST_FIXTURE_TEST_CASE(a_message_is_answered_and_visible_after_one_flush_on_any_node, authoring) {
  for (int round = 0; round < 2; ++round)
    for (const auto& node : {leader, w.another(leader)}) {
      const auto before = w.nodes.at(node).commits;
      const auto answer = ask(node, next_batch());
      BOOST_REQUIRE(answer.outcome->all_good());
      BOOST_TEST(answer.commits == before + 1);
      BOOST_TEST(value(answer.applied) == value(answer.outcome->index));
      BOOST_TEST(inbox_at(node) == asked - 1);
      settle();
    }
  w.check_agreement();
}

BOOST_FIXTURE_TEST_CASE(a_message_costs_one_entry_one_flush_on_each_node_and_few_frames, authoring) {
  constexpr std::size_t messages = 100, other_frames_max = 12; // the last notices, and a heartbeat at either end
  for (const auto& [from, frames_each] : {std::pair{leader, 4U}, std::pair{w.another(leader), 7U}}) {
    const auto before = w.nodes.at(from).running->applied();
    with_clients = {from};
    send_in_turn(from, messages);
    BOOST_TEST(frames <= frames_each * messages + other_frames_max);
    for (const auto& [name, node] : w.nodes) {
      BOOST_TEST(node.commits == messages, name << " made " << node.commits << " flushes");
      BOOST_TEST(value(node.running->applied()) == value(before) + messages);
      BOOST_TEST(inbox_at(name) == asked - 1);
    }
    w.run(4 * commit_every_ms);
  }
  w.check_agreement();
}

// A note takes the place of the bot's commit: the leader proposes both, and the followers hear of its commit at once.
BOOST_FIXTURE_TEST_CASE(a_request_and_its_reply_cost_two_flushes_and_few_frames, authoring) {
  constexpr std::size_t requests = 50, frames_each = 10, other_frames_max = 12;
  start_counting();
  for (std::uint64_t number = 1; number <= requests; ++number) {
    BOOST_REQUIRE(ask(leader, next_batch()).outcome->all_good());
    BOOST_REQUIRE(ask(leader, testing::note(number)).outcome.has_value());
  }
  settle();
  BOOST_TEST(frames <= frames_each * requests + other_frames_max);
  for (const auto& [name, node] : w.nodes)
    BOOST_TEST(node.commits == 2 * requests);
  w.check_agreement();
}

#ifdef SIGNET_TEST_HOOKS
BOOST_FIXTURE_TEST_CASE(an_answer_does_not_wait_for_the_flush_of_a_later_entry, authoring) {
  propose(leader, next_batch());
  const auto first = asked;
  w.run(2);
  const auto before = w.nodes.at(leader).commits;
  std::size_t flushes_before_answer = 0;
  failpoints::set_handler([&](std::string_view name) {
    flushes_before_answer += name == "after_entries_before_apply" && w.turning == leader && !w.answer_of(first);
  });
  propose(leader, next_batch());
  w.run(1);
  failpoints::set_handler(nullptr);
  BOOST_TEST(w.answer_of(first) != nullptr);
  BOOST_TEST(w.nodes.at(leader).commits == before + 1);
  BOOST_TEST(flushes_before_answer == 0U);
}
#endif

BOOST_FIXTURE_TEST_CASE(a_follower_hears_of_a_commit_at_once_only_if_it_has_clients, authoring) {
  const auto follower = w.another(leader);
  (void)ask(leader, next_batch());
  w.run(2);
  BOOST_TEST(inbox_at(follower) == 0U);
  settle();
  BOOST_TEST(inbox_at(follower) == 1U);
  with_clients = {follower};
  (void)ask(leader, next_batch());
  w.run(2);
  BOOST_TEST(inbox_at(follower) == 2U);
}

BOOST_FIXTURE_TEST_CASE(only_messages_at_a_follower_without_clients_can_wait_for_their_wake_up, authoring) {
  const auto name = w.another(leader);
  const auto& follower = *w.nodes.at(name).running;
  const auto before = follower.applied();
  send_in_turn(leader, 2);
  BOOST_REQUIRE(follower.applied() > before);
  BOOST_TEST(!follower.may_be_awaited_after(before));
  BOOST_TEST(w.nodes.at(leader).running->may_be_awaited_after(before));
  with_clients = {name};
  BOOST_TEST(follower.may_be_awaited_after(before));
  with_clients.clear();
  (void)ask(leader, signet::testing::person::make(random).entry());
  send_in_turn(leader, 1);
  BOOST_TEST(follower.may_be_awaited_after(before));
}

BOOST_FIXTURE_TEST_CASE(no_reader_sees_a_message_that_lacks_a_quorum, authoring) {
  w.lose = [](const std::string&, const outgoing_frame&) { return true; };
  propose(leader, next_batch());
  settle();
  BOOST_TEST(inbox_at(leader) == 0U);
}

BOOST_FIXTURE_TEST_CASE(an_idle_node_commits_its_rows_destroys_the_old_key_and_then_rests, authoring) {
  send_in_turn(leader, 1);
  auto& store = w.nodes.at(leader).running->store();
  BOOST_TEST(store.backlog().has_value());
  w.run(commit_every_ms);
  BOOST_TEST(!store.backlog().has_value());
  w.run(1'100);
  BOOST_TEST(!store.has_ended_keys());
  start_counting();
  w.run(5'000);
  BOOST_TEST(w.nodes.at(leader).commits == 0U);
}

BOOST_FIXTURE_TEST_CASE(a_proposal_whose_place_died_with_the_leader_is_sent_again, authoring) {
  const auto follower = w.another(leader);
  w.lose = [&](const std::string& from, const outgoing_frame& frame) {
    return from == leader && std::holds_alternative<peer::consensus>(frame.what.body);
  };
  for (std::uint64_t number = 1; number <= 3; ++number)
    propose(leader, testing::note(number));
  propose(follower, next_batch());
  w.run(5);
  w.kill(leader);
  BOOST_REQUIRE(w.run_until([&] { return w.answer_of(asked) != nullptr; }, 5'000));
  BOOST_TEST(w.answer_of(asked)->outcome.value().all_good());
}

BOOST_FIXTURE_TEST_CASE(an_answered_message_survives_if_no_node_has_committed_it, authoring) {
  BOOST_REQUIRE(ask(leader, next_batch()).outcome->all_good());
  for (const auto& [name, node] : w.nodes) {
    BOOST_TEST(node.running->store().backlog().has_value());
    w.kill(name);
  }
  for (const auto& [name, node] : w.nodes)
    if (name != leader)
      w.start(name);
  BOOST_TEST(w.run_until([&] { return inbox_at(w.another(leader)) == 1; }, 5'000));
}

BOOST_FIXTURE_TEST_CASE(acknowledged_rows_wait_in_the_tail_while_the_disk_is_full_even_across_a_restart, authoring) {
  send_in_turn(leader, 2);
  w.disk_free_bytes[leader] = 0;
  w.run(3 * commit_every_ms);
  BOOST_TEST(inbox_at(leader) == 2U);
  w.kill(leader);
  w.start(leader);
  w.run(3 * commit_every_ms);
  auto& store = w.nodes.at(leader).running->store();
  BOOST_TEST(store.backlog().value().rows > 0U);
  w.disk_free_bytes.clear();
  BOOST_TEST(w.run_until([&] { return inbox_at(leader) == 2 && !store.backlog(); }, 5 * commit_every_ms));
}

BOOST_FIXTURE_TEST_CASE(entries_wait_until_the_disk_has_space_for_their_effects, authoring) {
  const auto follower = w.another(leader);
  const auto index = ask(leader, testing::note(1)).outcome->index;
  w.disk_free_bytes[follower] = 200U << 10;
  settle();
  BOOST_TEST(value(w.nodes.at(follower).running->applied()) < value(index));
  w.disk_free_bytes.clear();
  BOOST_TEST(w.run_until([&] { return w.nodes.at(follower).running->applied() >= index; }, 1'000));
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
