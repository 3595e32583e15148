// Sessions, registry and their neighbours as actors: takeover, parking, redelivery, the janitor, and all of it in
// random order against a model.

#include "messages/envelope/delivery.hpp"
#include "storage/seals/seal_json.hpp"
#include "tests/support/session_system.hpp"
#include "tests/support/test_sealer.hpp"
#include "tests/support/watchers.hpp"

#include <boost/test/unit_test.hpp>
#include <nlohmann/json.hpp>
#include <set>

using namespace signet;
using namespace signet::testing;
using mqtt::reason_code;

namespace {

std::vector<std::uint64_t> positions_of(const mqtt::publish& packet) {
  std::vector<std::uint64_t> out;
  const auto items = open_delivery(packet.payload);
  if (!items)
    return out;
  for (const auto& item : *items)
    if (const auto* bundle = std::get_if<unverified_bundle>(&item))
      for (const auto& each : bundle->messages)
        out.push_back(value(each.position));
    else
      out.push_back(value(std::get<delivered_reference>(item).position));
  return out;
}

struct fixture {
  session_system system;
  person alice, bob;
  fixture() : alice{system.store.join()}, bob{system.store.join()} { system.store.commit(); }

  bytes next_batch(std::size_t count = 1, std::size_t size = 5) {
    return system.store.batch(alice, bob.id(), count, std::string(size, 'x')).serialised;
  }
  void write(std::size_t count = 1, std::size_t size = 5) {
    caf::anon_send(system.replica, propose_entry{share(batch_entry(next_batch(count, size)))});
    system.actors->settle();
  }
  std::uint64_t cursor_of(const person& who) {
    auto txn = system.store.env->read();
    return value(storage::read_cursor(txn, who.id(), who.device()));
  }
  void settle() { system.actors->settle(); }
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(session_actors, fixture)

BOOST_AUTO_TEST_CASE(a_busy_follower_finds_one_wake_up_however_many_commits_it_missed) {
  wake_flag flag;
  std::size_t woken = 0;
  const auto follower = system.actors->sys.spawn(
    [](caf::event_based_actor*, std::size_t* count) -> caf::behavior {
      return {[count](const inbox_advanced&) { ++*count; }};
    },
    &woken);
  system.actors->remember(follower);
  caf::anon_send(system.fanout_of, follow_atom_v, bob.id(), follower, flag);
  settle();
  BOOST_TEST(woken == 1U);  // at once: something may have come before
  for (int i = 0; i < 20; ++i)
    write();
  BOOST_TEST(woken == 1U);
  flag.lower();  // it looks
  write();
  BOOST_TEST(woken == 2U);
  flag.lower();
  write();
  write();
  BOOST_TEST(woken == 3U);
  caf::anon_send(system.fanout_of, leave_atom_v, bob.id(), follower);
  settle();
  flag.lower();
  write();
  BOOST_TEST(woken == 3U);
}

BOOST_AUTO_TEST_CASE(a_batch_travels_from_one_client_to_another_and_its_position_becomes_durable) {
  wire_client sender{system}, reader{system};
  sender.connect(alice, "a");
  reader.connect(bob, "b");
  settle();
  BOOST_TEST_REQUIRE(sender.attached());
  BOOST_TEST_REQUIRE(reader.attached());
  reader.subscribe(topic_role::inbox);
  sender.subscribe(topic_role::receipts);
  settle();
  sender.publish(topic_role::outbox, 5, next_batch(3));
  settle();
  BOOST_TEST_REQUIRE(sender.all<mqtt::puback>().size() == 1U);
  BOOST_TEST((sender.all<mqtt::puback>()[0].code == reason_code::success));
  BOOST_TEST(sender.published(topic_role::receipts).size() == 1U);
  const auto deliveries = reader.published(topic_role::inbox);
  BOOST_TEST_REQUIRE(deliveries.size() == 1U);
  BOOST_TEST((positions_of(deliveries[0]) == std::vector<std::uint64_t>{1, 2, 3}));
  BOOST_TEST(cursor_of(bob) == 0U);
  reader.ack(deliveries[0].id);
  system.pass(500);
  BOOST_TEST(cursor_of(bob) == 3U);
  BOOST_TEST(sender.link->faults.empty());
  BOOST_TEST(reader.link->faults.empty());
}

BOOST_AUTO_TEST_CASE(the_status_counts_what_is_delivered_and_what_waits_for_an_acknowledgement) {
  wire_client reader{system};
  reader.connect(bob, "b");
  settle();
  reader.subscribe(topic_role::inbox);
  settle();
  const auto counted = [&](const char* what) { return nlohmann::json::parse(system.status_of_registry())[what].get<std::uint64_t>(); };
  write(3);
  write(1);
  BOOST_TEST(counted("delivered") == 4U);
  BOOST_TEST(counted("unacknowledged") == 2U);  // publishes
  reader.ack(reader.published(topic_role::inbox)[0].id);
  settle();
  BOOST_TEST(counted("unacknowledged") == 1U);
  caf::anon_send(reader.session, link_lost{});
  settle();
  BOOST_TEST(counted("unacknowledged") == 0U);
  BOOST_TEST(counted("delivered") == 4U);
}

BOOST_AUTO_TEST_CASE(the_status_counts_batches_that_no_sender_has_answered_and_forgets_them_with_their_session) {
  const auto silent = system.actors->spawn([](senders_actor::pointer self) -> senders_actor::behavior_type {
    return {[self](const submit_batch&) -> caf::result<batch_answer> { return self->make_response_promise<batch_answer>(); },
            [](tick_atom) {}, [](status_asked) { return std::string{"{}"}; }};
  });
  auto services = std::make_shared<session_services>(*system.services);
  services->senders = silent;
  const auto before = std::exchange(system.services, services);
  wire_client sender{system};
  sender.connect(alice, "a");
  settle();
  BOOST_TEST(system.counts->batches_waiting == 0U);
  sender.publish(topic_role::outbox, 5, next_batch());
  settle();
  BOOST_TEST(system.counts->batches_waiting == 1U);
  caf::anon_send(sender.session, link_lost{});
  settle();
  BOOST_TEST(system.counts->batches_waiting == 0U);
  system.services = before;
}

BOOST_AUTO_TEST_CASE(a_client_gets_the_seal_of_its_message_once_a_tree_head_covers_it) {
  const test_sealer sealer{system.store.random};
  const auto commit = [&](bytes entry) {
    caf::anon_send(system.replica, propose_entry{share(std::move(entry))});
    settle();
  };
  commit(sealer.name(system.store.cluster));
  write();
  const auto question = to_bytes(as_bytes(storage::to_text(seal_request{system.store.index(), {}})));
  wire_client client{system};
  client.connect(alice, "a");
  settle();
  client.subscribe(topic_role::seal);
  client.publish(topic_role::seal, 5, question);
  settle();
  commit(tree_head_entry(sealer.head(*system.store.env)));
  client.publish(topic_role::seal, 6, question);
  settle();
  const auto answers = client.published(topic_role::seal);
  BOOST_TEST_REQUIRE(answers.size() == 2U);
  BOOST_TEST(storage::read_proof_refusal(as_text(answers[0].payload)).value().error == "not_sealed");
  const auto seal = must(storage::read_seal(as_text(answers[1].payload)));
  const public_key trusted[] = {sealer.node.public_half()};
  BOOST_TEST(verify(seal, trusted).has_value());
  BOOST_TEST(client.link->faults.empty());
}

BOOST_AUTO_TEST_CASE(a_watcher_sees_the_node_from_its_grant_on_and_is_disconnected_when_that_is_revoked) {
  const auto commit = [&](std::uint64_t step, wall_ms ends) {
    caf::anon_send(system.replica, propose_entry{share(granted(system.store.cluster, alice.id(), step, ends))});
    settle();
  };
  wire_client client{system};
  client.connect(alice, "a");
  settle();
  client.subscribe(topic_role::status);
  settle();
  BOOST_TEST(system.count_of("watch_begun") == 0U);
  commit(1, wall_ms{value(system.clock.wall()) + 3'600'000});
  client.subscribe(topic_role::status);
  settle();
  const auto seen = client.published(topic_role::status);
  BOOST_TEST_REQUIRE(seen.size() == 1U);
  BOOST_TEST(nlohmann::json::parse(as_text(seen[0].payload))["node"] == "a");
  system.pass(5'000);
  BOOST_TEST(client.published(topic_role::status).size() == 3U);
  BOOST_TEST(system.count_of("watch_begun") == 1U);
  commit(2, {});
  BOOST_TEST(client.link->closed);
  BOOST_TEST(client.link->faults.empty());
}

BOOST_AUTO_TEST_CASE(strangers_wait_for_the_verifier_and_attached_clients_do_not) {
  wire_client sender{system};
  sender.connect(alice, "a");
  settle();
  BOOST_TEST_REQUIRE(sender.attached());
  // A verifier that gets one task done, and is busy ever since.
  std::vector<verification_asked> waiting;
  bool first = true;
  const auto busy = system.actors->spawn([&](verifier_actor::pointer self) -> verifier_actor::behavior_type {
    return {[&, self](const verification_asked& one) -> caf::result<verification_done> {
      if (std::exchange(first, false))
        return verification_done{findings_of(one.task, *system.node_key)};
      waiting.push_back(one);
      return self->make_response_promise<verification_done>();
    }};
  });
  auto services = std::make_shared<session_services>(*system.services);
  services->verifier = busy;
  const auto before = std::exchange(system.services, services);
  std::list<wire_client> strangers;
  for (int at = 0; at < 50; ++at) {
    strangers.emplace_back(system).connect(bob, "b" + std::to_string(at));
    settle();
  }
  BOOST_TEST(strangers.front().attached());
  BOOST_TEST(waiting.size() == 49U);
  BOOST_TEST(system.gate_of->verifications_waiting() == 49U);
  sender.publish(topic_role::outbox, 5, next_batch());
  settle();
  BOOST_TEST(sender.all<mqtt::puback>().size() == 1U);
  BOOST_TEST(!strangers.back().link->closed);
  system.pass(10'200);
  BOOST_TEST(strangers.back().link->closed);  // nobody waits for ever
  BOOST_TEST(sender.attached());
  waiting.clear();
  BOOST_TEST(system.gate_of->verifications_waiting() == 0U);
  system.services = before;
}

BOOST_AUTO_TEST_CASE(a_newer_connection_of_a_client_id_takes_over_with_subscriptions_and_what_is_in_flight) {
  wire_client first{system};
  first.connect(bob, "b", false, 600);
  settle();
  first.subscribe(topic_role::inbox);
  settle();
  write(2);
  const auto before = first.published(topic_role::inbox);
  BOOST_TEST_REQUIRE(before.size() == 1U);
  wire_client second{system};
  second.connect(bob, "b", false, 600);
  settle();
  BOOST_TEST(first.link->closed);
  BOOST_TEST((first.all<mqtt::disconnect>().at(0).code == reason_code::session_taken_over));
  BOOST_TEST_REQUIRE(second.attached());
  BOOST_TEST(second.all<mqtt::connack>()[0].session_present);
  const auto after = second.published(topic_role::inbox);
  BOOST_TEST_REQUIRE(after.size() == 1U);
  BOOST_TEST(after[0].dup);
  BOOST_TEST(after[0].id == before[0].id);
  BOOST_TEST((after[0].payload == before[0].payload));
  system.pass(1'500);
  BOOST_TEST(system.count_of("takeover") == 1U);
}

BOOST_AUTO_TEST_CASE(a_stranger_with_the_same_client_id_disturbs_nobody) {
  wire_client victim{system};
  victim.connect(bob, "b");
  settle();
  wire_client same_id{system};
  same_id.connect(alice, "b");  // another identity: another client id
  settle();
  BOOST_TEST(victim.attached());
  BOOST_TEST(same_id.attached());
  for (int at = 0; at < 20; ++at) {
    wire_client thief{system};
    mqtt::connect packet;
    packet.client_id = "b";
    packet.user_name = bob.id().hex();
    packet.password = bytes{1, 2, 3};
    thief.say(packet);
    settle();
    BOOST_TEST((thief.all<mqtt::connack>().at(0).code == reason_code::not_authorized));
  }
  BOOST_TEST(victim.attached());
}

BOOST_AUTO_TEST_CASE(a_session_that_waits_for_its_client_is_found_again_until_its_time_is_over) {
  const auto come_and_go = [&] {
    wire_client client{system};
    client.connect(bob, "b", false, 60);
    settle();
    const bool present = client.all<mqtt::connack>().at(0).session_present;
    client.subscribe(topic_role::inbox);
    settle();
    client.lose();
    settle();
    return present;
  };
  BOOST_TEST(!come_and_go());
  system.pass(59'000);
  BOOST_TEST(come_and_go());
  system.pass(61'000);
  BOOST_TEST(!come_and_go());
  wire_client clean{system};  // clean start drops it
  clean.connect(bob, "b", true, 60);
  settle();
  clean.lose();
  settle();
  wire_client after{system};
  after.connect(bob, "b", false, 60);
  settle();
  BOOST_TEST(after.all<mqtt::connack>().at(0).session_present);
  BOOST_TEST(after.published(topic_role::inbox).empty());  // but without subscriptions
}

BOOST_AUTO_TEST_CASE(a_newer_reader_of_a_device_takes_its_inbox) {
  wire_client first{system}, second{system};
  first.connect(bob, "one");
  second.connect(bob, "two");
  settle();
  first.subscribe(topic_role::inbox);
  settle();
  BOOST_TEST(first.attached());
  second.subscribe(topic_role::inbox);
  settle();
  BOOST_TEST(first.link->closed);
  BOOST_TEST(second.attached());
  write();
  BOOST_TEST(first.published(topic_role::inbox).empty());
  BOOST_TEST(second.published(topic_role::inbox).size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_session_row_is_closed_when_its_client_goes_and_nothing_is_parked) {
  wire_client client{system};
  client.connect(bob, "b");
  settle();
  const auto rows = [&] {
    auto txn = system.store.env->read();
    return storage::read_sessions(txn, bob.id()).size();
  };
  BOOST_TEST(rows() == 1U);
  client.say(mqtt::disconnect{});
  system.pass(200);
  BOOST_TEST(rows() == 0U);
  wire_client parked{system};
  parked.connect(bob, "b", false, 100'000);
  settle();
  parked.lose();
  system.pass(1'000);
  BOOST_TEST(rows() == 1U);
  system.pass(3'600'000);  // idle for an hour
  BOOST_TEST(rows() == 0U);
}

BOOST_AUTO_TEST_CASE(the_janitor_closes_rows_whose_proof_has_run_out) {
  session_opening opening;
  opening.key = {bob.id(), bob.device(), "of a node that died"};
  opening.expires = wall_ms{value(system.clock.wall()) + 30'000};
  caf::anon_send(system.replica, propose_entry{share(session_opened_entry(opening))});
  system.pass(29'000);
  const auto rows = [&] {
    auto txn = system.store.env->read();
    return storage::read_sessions(txn, bob.id()).size();
  };
  BOOST_TEST(rows() == 1U);
  system.pass(10'000);
  BOOST_TEST(rows() == 0U);
  BOOST_TEST(system.count_of("session_expired") == 1U);
}

BOOST_AUTO_TEST_CASE(a_key_revoked_while_attached_closes_its_connection) {
  wire_client client{system};
  client.connect(bob, "b");
  settle();
  auto next_key = signing_key::generate(system.store.random);
  identity_draft draft;
  draft.keys = {{key_purpose::update, &bob.update}, {key_purpose::sign, &next_key}};
  const auto version = must(make_next_identity(bob.version, draft, bob.update));
  caf::anon_send(system.replica, propose_entry{share(identity_entry(version.serialised()))});
  settle();
  BOOST_TEST(client.link->closed);
  BOOST_TEST((client.all<mqtt::disconnect>().at(0).code == reason_code::not_authorized));
  system.pass(200);
  BOOST_TEST(system.count_of("session_revoked") == 1U);
}

BOOST_AUTO_TEST_CASE(stopping_tells_every_client_why) {
  wire_client one{system}, two{system};
  one.connect(bob, "b");
  two.connect(alice, "a");
  settle();
  caf::anon_send(system.registry, drain_atom_v);
  settle();
  for (const auto* each : {&one, &two}) {
    BOOST_TEST(each->link->closed);
    BOOST_TEST((each->all<mqtt::disconnect>().at(0).code == reason_code::server_shutting_down));
  }
}

BOOST_AUTO_TEST_CASE(a_session_that_dies_closes_its_link_and_gives_its_place_back) {
  wire_client client{system};
  client.connect(bob, "b", false, 600);
  settle();
  caf::anon_send_exit(client.session, caf::exit_reason::kill);
  settle();
  BOOST_TEST(client.link->closed);
  BOOST_TEST(system.gate_of->connections() == 0U);
  wire_client again{system};
  again.connect(bob, "b", false, 600);
  settle();
  BOOST_TEST(again.attached());
}

BOOST_AUTO_TEST_CASE(batches_are_withheld_and_repeated_while_the_replica_refuses) {
  wire_client client{system, mqtt::protocol_version::v311};
  client.connect(alice, "a");
  settle();
  system.play.refuse = ec::overloaded;
  client.publish(topic_role::outbox, 1, next_batch());
  client.publish(topic_role::outbox, 2, next_batch());
  system.pass(3'000);
  BOOST_TEST(client.all<mqtt::puback>().empty());
  system.play.refuse = ec::ok;
  system.pass(2'000);
  BOOST_TEST(client.all<mqtt::puback>().size() == 2U);
  auto txn = system.store.env->read();
  BOOST_TEST(value(storage::read_inbox_head(txn, bob.id())) == 2U);
}

BOOST_AUTO_TEST_CASE(idle_sessions_cost_no_timer_of_their_own) {
  std::list<wire_client> clients;
  for (int at = 0; at < 50; ++at) {
    clients.emplace_back(system);
    clients.back().connect(alice, "client " + std::to_string(at));
    system.pass(20);
  }
  system.pass(11'000);
  const auto entries = system.play.entries;
  for (const auto& each : clients)
    BOOST_TEST(each.attached());
  system.pass(5'000);
  BOOST_TEST(system.play.entries == entries);
  // What stays: the one ticker of the registry, and what senders, cursors and security arm for themselves.
  BOOST_TEST(system.actors->scheduler().jobs.empty());
}

BOOST_AUTO_TEST_SUITE_END()

// ---- takeover × redelivery × reconnect, in random order

BOOST_AUTO_TEST_SUITE(session_model)

namespace {

// One device, one client id, connections that come, go and are taken over at any moment; what they acknowledge is
// remembered here. The truth at the end: nothing lost, nothing acknowledged without having been sent, the durable
// cursor never beyond what somebody acknowledged, at most one connection alive.
void run(std::uint64_t seed) {
  BOOST_TEST_CONTEXT("seed " << seed) {
    session_system system{seed};
    auto alice = system.store.join();
    auto bob = system.store.join();
    system.store.commit();
    std::mt19937_64 random{seed};
    const auto chance = [&](unsigned percent) { return random() % 100 < percent; };

    struct connection {
      std::unique_ptr<wire_client> client;
      std::size_t seen = 0;            // packets of link->sent looked at
      std::uint64_t highest = 0;       // position sent without DUP on this connection
      std::map<mqtt::packet_id, std::vector<std::uint64_t>> unacked;
      bool clean = false, subscribed = false, gone = false;
    };
    std::list<connection> connections;
    std::set<std::uint64_t> acknowledged, received;
    std::uint64_t written = 0;

    const auto write = [&](std::size_t count, std::size_t size) {
      const auto batch = system.store.batch(alice, bob.id(), count, std::string(size, 'x'));
      caf::anon_send(system.replica, propose_entry{share(batch_entry(batch.serialised))});
    };
    const auto look = [&](connection& one) {
      const auto& sent = one.client->link->sent;
      for (; one.seen < sent.size(); ++one.seen) {
        const auto* packet = std::get_if<mqtt::publish>(&sent[one.seen]);
        if (!packet || role_of(packet->topic) != topic_role::inbox)
          continue;
        const auto positions = positions_of(*packet);
        BOOST_TEST_REQUIRE(!positions.empty());
        if (!packet->dup) {
          BOOST_TEST_REQUIRE(positions.front() > one.highest);  // in order, each once on a connection
          BOOST_TEST_REQUIRE(!one.unacked.contains(packet->id));
        }
        one.highest = std::max(one.highest, positions.back());
        one.unacked[packet->id] = positions;
        received.insert(positions.begin(), positions.end());
      }
      BOOST_TEST_REQUIRE(one.client->link->faults.empty());
    };
    const auto cursor = [&] {
      auto txn = system.store.env->read();
      return value(storage::read_cursor(txn, bob.id(), bob.device()));
    };
    const auto check = [&] {
      for (auto& each : connections)
        look(each);
      const auto at = cursor();
      for (std::uint64_t position = 1; position <= at; ++position)
        BOOST_TEST_REQUIRE(acknowledged.contains(position));
    };
    const auto live = [&]() -> connection* {
      for (auto at = connections.rbegin(); at != connections.rend(); ++at)
        if (!at->gone && !at->client->link->closed)
          return &*at;
      return nullptr;
    };

    for (int step = 0; step < 60; ++step) {
      switch (random() % 8) {
        case 0: {
          auto& one = connections.emplace_back();
          one.client = std::make_unique<wire_client>(system);
          one.clean = chance(30);
          one.client->connect(bob, "phone", one.clean, chance(80) ? 600 : 0);
          break;
        }
        case 1:
          if (auto* one = live()) {
            one->client->lose();
            one->gone = true;
          }
          break;
        case 2:
        case 3:
          write(1 + random() % 3, random() % 3 ? 10 : 90'000);
          break;
        case 4:
          if (auto* one = live(); one && one->client->attached() && !one->subscribed) {
            one->client->subscribe(topic_role::inbox);
            one->subscribed = true;
          }
          break;
        case 5:
        case 6:
          if (auto* one = live()) {
            look(*one);
            if (!one->unacked.empty()) {
              const auto at =
                std::next(one->unacked.begin(), static_cast<std::ptrdiff_t>(random() % one->unacked.size()));
              // Whatever the session makes of it: the client has acknowledged.
              acknowledged.insert(at->second.begin(), at->second.end());
              one->client->ack(at->first);
              one->unacked.erase(at);
            }
          }
          break;
        default:
          if (chance(50))
            system.pass(random() % 400);
      }
      for (auto jobs = random() % 12; jobs > 0 && system.actors->step(); --jobs) {
      }
      check();
    }

    system.pass(3'000);
    check();
    std::size_t alive = 0;
    for (const auto& each : connections)
      alive += !each.gone && each.client->attached() ? 1 : 0;
    BOOST_TEST_REQUIRE(alive <= 1U);
    {
      auto txn = system.store.env->read();
      written = value(storage::read_inbox_head(txn, bob.id()));
    }
    // A last connection reads to the end: what nobody has acknowledged comes (again).
    auto& last = connections.emplace_back();
    last.client = std::make_unique<wire_client>(system);
    last.client->connect(bob, "phone", true);
    system.pass(1'000);
    BOOST_TEST_REQUIRE(last.client->attached());
    last.client->subscribe(topic_role::inbox);
    for (int round = 0; round < 100 && cursor() < written; ++round) {
      system.pass(300);
      look(last);
      for (const auto& [id, positions] : std::exchange(last.unacked, {})) {
        acknowledged.insert(positions.begin(), positions.end());
        last.client->ack(id);
      }
    }
    check();
    BOOST_TEST_REQUIRE(cursor() == written);
    BOOST_TEST_REQUIRE(received.size() == written);
  }
}

} // namespace

BOOST_AUTO_TEST_CASE(nothing_is_lost_and_the_cursor_is_never_ahead_under_random_takeovers_and_reconnects) {
  // More of them: SIGNET_MODEL_SEEDS=1000.
  const char* seeds = std::getenv("SIGNET_MODEL_SEEDS");
  const std::uint64_t last = seeds ? std::strtoull(seeds, nullptr, 10) : 40;
  for (std::uint64_t seed = 1; seed <= last; ++seed)
    run(seed);
}

BOOST_AUTO_TEST_SUITE_END()
