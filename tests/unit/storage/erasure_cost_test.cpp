// Erasure through the index of mentions: it deletes what a scan of the whole log deletes, and reads nothing else.
#include "storage/retention/erasure.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/retention/steps.hpp"
#include "storage/snapshot/cleanup.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/verification/verify.hpp"
#include "storage/views/batch_plan.hpp"
#include "storage/views/bots.hpp"
#include "storage/views/pruned.hpp"
#include "tests/support/bot_turns.hpp"
#include "tests/support/snapshot_digest.hpp"
#include "tests/support/test_sealer.hpp"
#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>
#include <deque>

using namespace signet;
using namespace signet::storage;
using namespace signet::testing;

namespace {

/// A store that starts at level 1, with a bot and people who do everything that leaves personal data in the log.
class erasure_history : public view_world {
public:
  explicit erasure_history(std::uint64_t seed) : view_world{seed} {
    found();
    apply(sealer_.name(cluster));
    apply(bot_deployed_entry(deployment_of(bot_.version, "desk")));
    apply(bot_started_entry(bot_.id()));
  }

  std::deque<person> people;

  void raise_to(std::uint32_t level) { BOOST_TEST(name(apply(level_raised_entry(level_ = level)).code) == "ok"); }

  /// The person is not published yet.
  person& add_person() { return people.emplace_back(person::make(random)); }

  void act_at_random(int count) {
    while (count-- > 0) {
      auto& who = anybody();
      switch (random.below(11)) {
        case 0: publish(who); break;
        case 1: replace_device(who); break;
        case 2: report_event(who); break;
        case 3: send_fork(who); break;
        case 4: send_overlapping(who); break;
        case 5:
        case 6:
        case 7: talk_to_bot(who); break;
        default: send(who, {anybody().id(), anybody().id()});
      }
    }
  }

  void publish(const person& who) { apply(who.entry()); }

  bool send(person& from, const std::vector<permalink>& recipients, std::string_view text = "hello") {
    const auto sent = apply(batch_entry(sign_batch(from, recipients, text)));
    for (auto& [recipient, tail] : from.tails) // some of the messages may have been refused
      tail = stored_tail(from, recipient);
    return sent.all_good();
  }

  /// One turn, which answers its user.
  void ask_bot(person& who) {
    BOOST_REQUIRE(send(who, {bot_.id()}));
    BOOST_REQUIRE(commit_turn(next_turn(who), {who.id()}));
  }

  void erase_person(const person& who) {
    if (level_ == 3 && random.below(3) == 0)
      apply(erasures_restored_entry(std::array{erasure{.what = erasure::kind::person, .who = who.id()}}));
    else
      apply(retention_entry({.what = retention_command::kind::person, .node = "a", .who = who.id()}));
  }

  void set_rules(retention_ttls rules) {
    apply(retention_entry({.what = retention_command::kind::rules, .node = "a", .rules = rules}));
  }

  void take_step(std::uint64_t budget) {
    apply(retention_entry({.what = retention_command::kind::step, .place = budget, .until = now}));
  }

  /// Takes steps until the cluster reports all erasures as done, and returns their number.
  int finish_erasures(std::uint64_t budget) {
    int steps = 0;
    for (; read_retention(txn()).people.done < read_retention(txn()).people.wanted; ++steps)
      take_step(budget);
    return steps;
  }

  /// Seals the log, lets time pass, and prunes behind a new snapshot.
  void prune(std::uint64_t seconds) {
    pass();
    commit();
    auto head = sealer_.head(*env);
    head.time = now;
    sign(head, sealer_.key);
    apply(tree_head_entry(head));
    for (const auto until = now = wall_ms{value(now) + seconds * 1'000}; is_step_due(txn(), until);)
      take_step(step_budget);
    BOOST_TEST(holds_its_snapshot(txn()));
    if (const auto round = read_pruning(txn()); round.waits()) {
      apply(retention_entry({.what = retention_command::kind::base_snapshot, .mark = digested(txn(), round.cut, 500)}));
      for (snapshot_cleanup work{round.cut}; work.step(txn(), 1'000);)
        commit();
    }
  }

  /// The number of records from which a scan of the whole log, as at level 2, would delete something.
  int count_missed_records() {
    commit();
    int missed = 0;
    const redaction_listener count = [&](log_index, const redacted_parts&, bool was_there) { missed += was_there; };
    const entry_content no_entry;
    batch_plan batches;
    earlier_rows earlier;
    applying at{txn(), index(), now, batches, nullptr, no_entry, level_, count, earlier};
    redaction_plan scan{at};
    for (auto each = index(); value(each) != 0; each = previous_kept(txn(), each))
      purge_record(scan, scan.read(each));
    scan.finish();
    abort();
    return missed;
  }

  int count_mentions_of_pruned_records() {
    int out = 0;
    scan<table::mentions>(txn(), {}, [&](const mention_key& key, empty_value) {
      out += is_pruned(txn(), key.index);
      return true;
    });
    return out;
  }

  person& anybody() { return people[random.below(people.size())]; }

private:
  lane_tail stored_tail(const person& from, const permalink& to) {
    const auto lane = read_lane(txn(), {from.device(), to});
    return {lane.n, lane.link};
  }

  bytes sign_batch(person& from, const std::vector<permalink>& recipients, std::string_view text) {
    std::vector<message_draft> drafts;
    for (const auto& to : recipients)
      drafts.push_back(draft(from, to, text));
    return to_bytes(must(make_batch(from.sign, drafts, from.tails)).serialised);
  }

  void replace_device(person& who) {
    auto device = signing_key::generate(random);
    const identity_draft next{.keys = {{key_purpose::update, &who.update}, {key_purpose::sign, &device}},
                              .next_update_key = {},
                              .profile = to_bytes(as_bytes("a profile"))};
    auto version = must(make_next_identity(who.version, next, who.update));
    if (apply(identity_entry(version.serialised())).code != ec::ok)
      return;
    who.version = std::move(version);
    who.sign = std::move(device);
    who.tails.clear();
  }

  void report_event(const person& who) {
    security_event event;
    event.what.kind = name(security_kind::bad_signature);
    event.what.subject = to_bytes(who.id().view());
    event.what.source = "192.0.2.1";
    apply(security_events_entry({&event, 1}));
  }

  /// Another first message of a lane. Only the first entry that holds it is listed in table `forks`.
  void send_fork(person& who) {
    const auto to = anybody().id();
    if (!send(who, {to}))
      return;
    const auto tails = std::exchange(who.tails, {});
    const auto fork = batch_entry(sign_batch(who, {to}, "another text"));
    who.tails = tails;
    apply(fork);
    apply(fork);
  }

  /// A batch whose first message is a duplicate.
  void send_overlapping(person& who) {
    const auto to = anybody().id();
    const auto before = who.tails;
    if (!send(who, {to}))
      return;
    who.tails = before;
    const auto sent = apply(batch_entry(sign_batch(who, {to, to}, "hello")));
    BOOST_TEST((sent.outcomes.at(0).code == outcome_code::duplicate));
    BOOST_TEST((sent.outcomes.at(1).code == outcome_code::accepted));
  }

  bot_turn next_turn(const person& who) {
    return turn_of(who.id(), read_conversation(txn(), bot_.id(), who.id()).turn + 1,
                   message_at(read_inbox_head(txn(), bot_.id())));
  }

  bool commit_turn(bot_turn turn, const std::vector<permalink>& recipients, std::uint64_t epochs_behind = 0) {
    const auto before = bot_.tails;
    turn.messages = static_cast<std::uint32_t>(recipients.size());
    const auto messages = recipients.empty() ? bytes{} : sign_batch(bot_, recipients, "an answer");
    const auto epoch = find_bot(txn(), bot_.id())->epoch - epochs_behind;
    const bool is_taken = apply(bot_committed_entry(bot_.id(), epoch, {&turn, 1}, messages)).code == ec::ok;
    if (!is_taken)
      bot_.tails = before;
    return is_taken;
  }

  void talk_to_bot(person& who) {
    if (!send(who, {bot_.id()}))
      return;
    const auto original = index();
    const auto text = to_bytes(as_bytes("something personal"));
    auto turn = next_turn(who);
    turn.state = bot_memory{false, text};
    if (random.below(4) == 0) // a former leader's results are refused, but stay in the log
      commit_turn(turn, {anybody().id()}, 1);
    if (level_ > 1 && random.below(2) == 0) {
      turn.mail = {{bot_.id(), "day/1", {.about = anybody().id()}, text}};
      turn.rows = {{"t/" + std::to_string(random.below(3)), anybody().id(), {false, text}}};
    }
    const auto answered = random.below(3) == 0 ? who.id() : anybody().id();
    if (!commit_turn(turn, {answered}))
      BOOST_REQUIRE(commit_turn(turn, {}));
    else if (level_ == 3 && random.below(2) == 0)
      apply(copies_found_entry({{}, {{.index = index(), .original = original, .author = anybody().id()}}}));
  }

  test_sealer sealer_{random};
  person bot_ = person::make(random);
  std::uint32_t level_ = 1;
};

/// With the smallest budget, a step reads at most one record.
int steps_to_erase_a_newcomer(int messages_of_others) {
  erasure_history store{1};
  store.raise_to(3);
  auto &first = store.add_person(), &second = store.add_person(), &newcomer = store.add_person();
  for (const auto& each : store.people)
    store.publish(each);
  store.send(newcomer, {first.id(), second.id()});
  store.ask_bot(newcomer);
  const auto mentions = store.txn().count(table::mentions::ref);
  for (int i = 0; i < messages_of_others; ++i) {
    store.send(first, {second.id()});
    store.ask_bot(second);
  }
  BOOST_TEST(store.txn().count(table::mentions::ref) == mentions);
  store.erase_person(newcomer);
  BOOST_TEST(store.count_missed_records() == 3);
  const auto steps = store.finish_erasures(1);
  BOOST_TEST(store.count_missed_records() == 0);
  return steps;
}

} // namespace

BOOST_AUTO_TEST_SUITE(erasure_cost)

BOOST_AUTO_TEST_CASE(erasing_a_person_reads_no_records_of_others) {
  const auto steps = steps_to_erase_a_newcomer(10);
  BOOST_TEST(steps < 30);
  BOOST_TEST(steps_to_erase_a_newcomer(100) == steps);
}

BOOST_AUTO_TEST_CASE(only_the_first_erasure_after_an_upgrade_reads_the_older_records) {
  erasure_history store{2};
  store.raise_to(2);
  auto &writer = store.add_person(), &first = store.add_person(), &second = store.add_person();
  for (const auto& each : store.people)
    store.publish(each);
  store.send(second, {writer.id()});
  for (int i = 0; i < 100; ++i)
    store.send(writer, {writer.id()});
  store.raise_to(3);
  store.erase_person(first);
  BOOST_TEST(store.finish_erasures(1) > 100);
  store.erase_person(second);
  BOOST_TEST(store.count_missed_records() == 1);
  BOOST_TEST(store.finish_erasures(1) < 15);
  BOOST_TEST(store.count_missed_records() == 0);
}

BOOST_AUTO_TEST_CASE(a_scan_of_the_whole_log_finds_nothing_more_in_random_histories) {
  int records_to_purge = 0, pruned_histories = 0;
  for (std::uint64_t seed = 1; seed <= 16; ++seed)
    BOOST_TEST_CONTEXT("seed " << seed) {
      erasure_history store{seed};
      for (int i = 0; i < 12; ++i)
        if (const auto& who = store.add_person(); i < 9)
          store.publish(who);
      store.act_at_random(40);
      store.raise_to(2);
      store.act_at_random(40);
      if (seed % 2 == 0) { // the level rises during an erasure
        store.erase_person(store.anybody());
        store.take_step(50);
      }
      store.raise_to(3);
      for (int round = 0; round < 4; ++round) {
        store.act_at_random(30);
        if (seed % 4 < 2 && round == 1)
          store.set_rules({.unread = 10, .events = 10, .turns = 10, .records = 1});
        if (seed % 4 < 2)
          store.prune(7);
        store.erase_person(store.anybody());
        records_to_purge += store.count_missed_records();
        store.take_step(1 + store.random.below(100));
        store.act_at_random(5);
        if (store.random.below(2) == 0) // a second erasure overlaps the first
          store.erase_person(store.anybody());
        store.finish_erasures(1 + store.random.below(200));
        BOOST_TEST(store.count_missed_records() == 0);
      }
      pruned_histories += has_pruned(store.txn());
      BOOST_TEST(store.count_mentions_of_pruned_records() == 0);
      BOOST_TEST(store.txn().count(table::purges::ref) == 0);
      store.close();
      for (const auto report = must(verify_here(store.directory())); const auto& finding : report.findings)
        BOOST_ERROR(finding.what);
    }
  BOOST_TEST(records_to_purge > 500);
  BOOST_TEST(pruned_histories == 8);
}

BOOST_AUTO_TEST_SUITE_END()
