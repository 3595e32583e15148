// Which records are pruned, what is still proved and served then, and what `signet verify` makes of a beginning.
#include "storage/retention/pruned_runs.hpp"
#include "storage/seals/proofs.hpp"
#include "storage/snapshot/cleanup.hpp"
#include "storage/views/file_bucket.hpp"
#include "storage/views/quota.hpp"
#include "tests/support/bot_turns.hpp"
#include "tests/support/retention_fixture.hpp"
#include "tests/support/snapshot_digest.hpp"
#include "tests/support/test_sealer.hpp"

using namespace signet;
using namespace signet::testing;

namespace {

constexpr std::uint32_t day_s = 86'400;

struct pruning_fixture : retention_fixture {
  test_sealer sealer{random};
  pruning_fixture() { apply(sealer.name(cluster)); }

  tree_head seal_all() {
    pass();
    commit();
    auto head = sealer.head(*env);
    head.time = now;
    sign(head, sealer.key);
    BOOST_TEST(name(apply(tree_head_entry(head)).code) == "ok");
    return head;
  }
  /// Time passes, and all is done that a cluster does.
  void age(std::uint64_t seconds, std::uint64_t budget = step_budget) {
    seal_all();
    wait(seconds, budget);
    BOOST_TEST(holds_its_snapshot(txn()));
    if (const auto round = read_pruning(txn()); round.waits()) {
      BOOST_TEST(want({.what = kind::base_snapshot, .mark = digested(txn(), round.cut, 500)}) == "ok");
      for (snapshot_cleanup work{round.cut}; work.step(txn(), 3);)
        commit();
    }
  }
  void rounds(int count) {
    while (count-- > 0)
      age(2);
  }
  log_index log_in() {
    session_opening opening;
    opening.key = {bob.id(), bob.device(), "phone"};
    opening.expires = wall_ms{value(now) + 1'000};
    return apply(session_opened_entry(opening)).index;
  }
  bool stands(log_index at) { return event_log::find(txn(), at).has_value(); }
  bool holds(std::string_view text) {
    bool out = false;
    for (const auto where : all_tables())
      txn().scan(where, {}, [&](const row& found) {
        return !(out = out || as_text(found.value).find(text) != std::string_view::npos);
      });
    return out;
  }
  /// Bob becomes a bot.
  void deploy() {
    bob = person::make(random);
    apply(bot_deployed_entry(deployment_of(bob.version, "desk")));
    apply(bot_started_entry(bob.id()));
  }
  void take(const bot_turn& turn) {
    BOOST_TEST(name(apply(bot_committed_entry(bob.id(), find_bot(txn(), bob.id())->epoch, {&turn, 1}, {})).code) ==
               "ok");
  }
  /// A bot writes to Bob, to many, and to Bob again, in one turn.
  log_index send_to_many(person& bot, std::vector<permalink> people) {
    apply(bot_deployed_entry(deployment_of(bot.version, "crier")));
    const auto epoch = apply(bot_started_entry(bot.id())).epoch;
    apply(batch_entry(batch(alice, bot.id()).serialised));
    const auto position = read_inbox_head(txn(), bot.id());
    auto turn = turn_of(alice.id(), value(position), message_at(position), 3);
    std::ranges::sort(people);
    turn.audiences = {{1, people}};
    const auto sent = must(make_batch(
        bot.sign, std::array{draft(bot, bob.id()), draft(bot, to_many, "for many"), draft(bot, bob.id())}, bot.tails));
    BOOST_TEST(apply(bot_committed_entry(bot.id(), epoch, {&turn, 1}, sent.serialised)).all_good());
    return index();
  }
  void remember(std::uint64_t number, const std::string& text) {
    send();
    auto turn = turn_of(alice.id(), number, message_at(inbox_position{number}));
    turn.state = bot_memory{false, to_bytes(as_bytes("memory " + text))};
    turn.timers.push_back({"later", wall_ms{value(now) + day_ms}, to_bytes(as_bytes("timer " + text))});
    take(turn);
  }
};

struct bucket_fixture : pruning_fixture {
  using step = file_bucket_change::kind;
  bucket_fixture() {
    apply(level_raised_entry(3));
    const auto moved = apply(file_bucket_entry({.what = step::moved, .location = "s3://bucket/"})).index;
    apply(file_bucket_entry({.what = step::claimed, .setting = moved, .epoch = 1}));
  }

  struct stored_file {
    file_name name;
    digest secret;
    log_index begun{}, message{};
  };
  stored_file upload() {
    stored_file out{{alice.id(), random_id<digest>(random), 5}, random_id<digest>(random)};
    const auto id = out.name.id();
    const auto setting = read_file_bucket(txn()).changed;
    apply(file_changed_entry({file_change::kind::announced, out.name, 60}));
    out.begun =
        apply(file_bucket_entry({.what = step::begun, .setting = setting, .file = id, .secret = out.secret})).index;
    apply(file_bucket_entry({.what = step::stored, .file = id, .object = out.begun, .life_s = 60}));
    return out;
  }
  stored_file send_file() {
    auto out = upload();
    auto message = draft(alice, bob.id());
    message.file = out.name.id();
    const auto sent = apply(batch_entry(must(make_batch(alice.sign, std::array{message}, alice.tails)).serialised));
    BOOST_TEST(sent.all_good());
    out.message = sent.index;
    return out;
  }
  bool holds_key_of(const stored_file& file) { return holds(as_text(file.secret.view())); }
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(pruning, pruning_fixture)

BOOST_AUTO_TEST_CASE(without_a_rule_logins_and_acknowledgements_go_after_90_days_and_messages_stay) {
  const auto login = log_in(), message = send(2);
  acknowledge(bob.device(), 1);
  const auto acknowledged = index();
  age(89 * day_s);
  BOOST_TEST((stands(login) && stands(acknowledged)));
  age(8 * day_s);
  BOOST_TEST((!stands(login) && !stands(acknowledged) && stands(message)));
  BOOST_TEST(!find_newest_event(txn(), security_kind::login_ok));
  rule({.read = 100 * day_s}); // its acknowledgement still counts, from its day on
  age(2 * day_s);
  BOOST_TEST(inbox() == "mm");
  age(2 * day_s);
  BOOST_TEST(inbox() == "-m");
  BOOST_TEST(verified() == "clean");
}

BOOST_AUTO_TEST_CASE(rows_and_mail_stay_while_they_are_in_use_and_go_one_by_one) {
  deploy();
  rule({.read = 1, .turns = 1, .records = 1});
  const auto text = [](std::string_view said) { return to_bytes(as_bytes(said)); };
  const auto guest = join().id();
  send();
  auto turn = turn_of(alice.id(), 1, message_at(inbox_position{1}));
  turn.mail = {{bob.id(), "day/1", {}, text("first mail")}, {bob.id(), "day/1", {.about = guest}, text("guest mail")}};
  turn.rows = {{"t/1", {}, {false, text("old row")}},
               {"t/2", guest, {false, text("guest row")}},
               {"t/3", {}, {false, text("lasting row")}}};
  take(turn);
  bot_cause mail;
  mail.what = bot_cause::kind::mail;
  mail.mail = {index(), 1};
  rounds(4);
  BOOST_TEST((holds("first mail") && holds("old row") && holds("guest mail") && holds("guest row")));
  take(turn_of(id_of_actor("day/1"), 1, mail));
  send();
  turn = turn_of(alice.id(), 2, message_at(inbox_position{2}));
  turn.rows = {{"t/1", {}, {false, text("new row")}}};
  take(turn);
  want({.what = kind::person, .who = guest});
  wait(2);
  BOOST_TEST(
      (!holds("first mail") && !holds("old row") && !holds("guest ") && holds("lasting row") && holds("new row")));
  BOOST_TEST(verified() == "clean");
}

BOOST_AUTO_TEST_CASE(a_message_to_many_goes_when_the_last_inbox_lets_go_and_leaves_no_rows) {
  auto bot = person::make(random);
  const auto guest = join().id();
  for (int i = 0; i < 20; ++i)
    send_to_many(bot, {alice.id(), bob.id(), guest, bot.id(), random_id<permalink>(random)});
  BOOST_TEST((inbox() == std::string(60, 'm') && value(read_inbox_head(txn(), guest)) == 20 &&
              value(read_inbox_head(txn(), bot.id())) == 20));
  BOOST_TEST(name(apply(batch_entry(batch(alice, to_many).serialised)).outcomes.at(0).code) == "not_for_here");
  rule({.read = 1, .turns = 1, .records = 1});
  acknowledge(bob.device(), 60);
  want({.what = kind::person, .who = guest});
  rounds(4);
  BOOST_TEST((inbox().starts_with("-m--m-") && value(inbox_gone(txn(), bob.id())) == 60));
  want({.what = kind::inbox, .who = alice.id(), .device = alice.device(), .place = 20});
  rounds(6);
  BOOST_TEST((inbox() == std::string(60, '.') && !holds("for many")));
  BOOST_TEST((txn().count(table::holders::ref) == 0 && txn().count(table::inbox::ref) == 4));
  BOOST_TEST(verified() == "clean");
}

BOOST_AUTO_TEST_CASE(a_message_to_many_is_unread_while_one_has_not_read_it) {
  auto bot = person::make(random);
  send_to_many(bot, {bob.id(), alice.id()});
  send_to_many(bot, {bob.id()});
  acknowledge(bob.device(), 5);
  rule({.unread = 1});
  wait(2);
  BOOST_TEST(inbox() == "m-mmm-");
  BOOST_TEST(verified() == "clean");
}

BOOST_AUTO_TEST_CASE(rules_say_otherwise) {
  const auto login = log_in();
  for (const auto rules :
       {retention_ttls{.records = 0}, retention_ttls{.events = ttl_forever}, retention_ttls{.events = 500 * day_s}}) {
    rule(rules);
    age(150 * day_s);
    BOOST_TEST(stands(login));
  }
  age(51 * day_s);
  age(7 * day_s);
  BOOST_TEST(!stands(login));
}

BOOST_AUTO_TEST_CASE(growth_is_proved_from_young_heads_and_from_the_last_of_each_day) {
  std::vector<tree_head> heads;
  const auto message = send();
  for (int day = 0; day < 4; ++day, now = wall_ms{value(now) + day_ms})
    for (int each = 0; each < 2; ++each) {
      for (auto logins = 301 + random.below(400); logins > 0 || value(index()) % 4 != 0; logins -= logins > 0)
        log_in();
      heads.push_back(seal_all());
    }
  age(88 * day_s + day_s / 2);
  std::string proved;
  stored_tree tree;
  const auto key = sealer.key.public_half();
  for (const auto& head : heads) {
    const auto proof = find_consistency_proof(txn(), tree, {head.size});
    proved += !proof ? '-' : signet::verify(*proof, head, std::span{&key, 1}) ? 'p' : '!';
  }
  BOOST_TEST(proved == "-p-p-ppp");
  BOOST_TEST(signet::verify(make_seal(txn(), tree, message, 0).value(), std::span{&key, 1}).has_value());
  close();
  verify_options how;
  how.checkpoints = {heads[1], heads[6]};
  BOOST_TEST(name(verify_here(directory(), how).value().level) == "clean");
  how.checkpoints = {heads[0]};
  BOOST_TEST(verify_here(directory(), how).error().context.find("is pruned") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(whatever_goes_in_whichever_order_readers_can_follow_the_lane) {
  rule({.records = 1});
  std::vector<std::pair<log_index, built_batch>> sent;
  std::string expected;
  for (int round = 0; round < 12; ++round) {
    for (int i = 0; i < 10; ++i, expected += 'm') {
      auto one = batch(alice, bob.id());
      sent.emplace_back(apply(batch_entry(one.serialised)).index, one);
    }
    for (std::size_t i = 0; i < sent.size(); ++i)
      if (expected[i] == 'm' && i != 40 && random.below(2) == 0 && erase_as(bob, sent[i].first) == "ok")
        expected[i] = '.';
    age(2, small_step_budget);
    BOOST_TEST(inbox() == expected);
    std::size_t edges = 0;
    for (std::size_t i = 0; i < sent.size(); ++i)
      if (expected[i] == '.' && expected[i + 1] != '.' && ++edges > 0)
        BOOST_TEST((pruned_link(txn(), bob.id(), inbox_position{i + 1}) == sent[i].second.links[0]));
    BOOST_TEST(txn().count(table::inbox_edges::ref) == edges);
  }
  alice.tails.clear();
  for (const auto& again : {sent[0].second, batch(alice, bob.id(), 1, "another first one")})
    BOOST_TEST(name(apply(batch_entry(again.serialised)).outcomes.at(0).code) == "duplicate");
  stored_tree tree;
  for (const auto at : {sent[0].first, log_index{}}) // with not_found a client would send it again without end
    BOOST_TEST(name(find_seal(txn(), tree, alice.id(), {at, {}}).error()) == "folded");
  const auto waiting = read_person(txn(), bob.id()).waiting_bytes;
  want({.what = kind::inbox, .who = bob.id(), .device = bob.device(), .place = 119});
  BOOST_TEST(read_person(txn(), bob.id()).waiting_bytes < waiting / 10);
  rounds(3);
  BOOST_TEST(txn().count(table::inbox::ref) + txn().count(table::lanes::ref) == 2U);
  BOOST_TEST(verified() == "clean");
}

BOOST_AUTO_TEST_CASE(a_record_stays_while_a_bot_waits_for_it) {
  deploy();
  rule({.read = 1, .unread = 1, .turns = 1, .records = 1});
  const auto message = send();
  rounds(3);
  BOOST_TEST(inbox() == "-");
  take(turn_of(alice.id(), 1, message_at(inbox_position{1})));
  const auto turn = index();
  rounds(3);
  BOOST_TEST((!stands(message) && !stands(turn)));
  BOOST_TEST(verified() == "clean");
}

BOOST_AUTO_TEST_CASE(the_beginning_keeps_no_contents_that_were_let_go) {
  deploy();
  rule({.turns = 1, .records = 1});
  log_in();
  remember(1, "one");
  rounds(1);
  remember(2, "two");
  rule({.turns = 1, .records = 0});
  rounds(2);
  BOOST_TEST((!holds("memory one") && !holds("timer one")));
  rule({.records = 1});
  rounds(1);
  BOOST_TEST((holds("memory two") && holds("timer two")));
  rule({.records = 0});
  want({.what = kind::person, .node = "a", .who = alice.id()});
  rounds(1);
  BOOST_TEST((!holds("memory two") && !holds("timer two") && !holds("hello")));
  BOOST_TEST(verified() == "clean");
}

BOOST_FIXTURE_TEST_CASE(the_key_of_an_object_is_deleted_with_its_file_although_the_object_remains, bucket_fixture) {
  rule({.records = 1});
  const auto early = send_file(), late = send_file(), kept = send_file(), unsent = upload();
  BOOST_TEST(erase_as(alice, early.message) == "ok");
  BOOST_TEST((!holds_key_of(early) && holds_key_of(late) && holds_key_of(unsent)));
  age(61);
  apply(file_changed_entry({file_change::kind::dropped, unsent.name}));
  BOOST_TEST(!holds_key_of(unsent));
  rounds(3);
  BOOST_TEST((!stands(early.begun) && stands(late.begun)));
  BOOST_TEST(erase_as(alice, late.message) == "ok"); // its key is in the snapshot too
  BOOST_TEST(!holds_key_of(late));
  BOOST_TEST(txn().count(table::file_objects::ref) == 4U);
  BOOST_TEST((objects_of_file(txn(), kept.name.id()).at(0).secret == kept.secret));
  BOOST_TEST(verified() == "clean");
}

BOOST_FIXTURE_TEST_CASE(no_key_outlives_a_deleted_object_or_an_abandoned_location, bucket_fixture) {
  const auto deleted = send_file(), forgotten = send_file();
  const auto setting = apply(file_bucket_entry({.what = step::moved})).index;
  for (const auto& each : {deleted, forgotten})
    apply(
        file_bucket_entry({.what = step::released, .setting = setting, .file = each.name.id(), .object = each.begun}));
  apply(file_bucket_entry({.what = step::deleted, .file = deleted.name.id(), .object = deleted.begun}));
  BOOST_TEST(name(apply(file_bucket_entry({.what = step::abandoned, .setting = setting})).code) == "not_found");
  BOOST_TEST((!holds_key_of(deleted) && holds_key_of(forgotten)));
  apply(file_bucket_entry({.what = step::location_abandoned, .setting = setting}));
  BOOST_TEST((!holds_key_of(forgotten) && read_file_bucket(txn()).location.empty()));
  BOOST_TEST(verified() == "clean");
}

BOOST_FIXTURE_TEST_CASE(older_epochs_are_kept_for_a_week_although_the_log_does_not_grow, bucket_fixture) {
  const auto end = value(now) + std::uint64_t{7'000} * day_s;
  BOOST_TEST(keeps_older_epochs(txn(), wall_ms{end - 1'000}));
  BOOST_TEST(!keeps_older_epochs(txn(), wall_ms{end + 1'000}));
}

BOOST_AUTO_TEST_CASE(verify_finds_what_was_changed_before_the_beginning) {
  using deed = std::function<void(pruning_fixture&, log_index)>;
  const auto redacted_by = [](std::uint64_t later) -> deed {
    return [later](pruning_fixture& in, log_index at) {
      const auto record = event_log::find_linked(in.txn(), at).value();
      redacted_parts parts{{0}};
      in.replace(at, redact_entry(aligned_bytes{record.record.payload}.view(), record.hash,
                                  log_index{value(read_snapshot_mark(in.txn()).index) + later}, parts)
                         .value());
    };
  };
  const deed ban = [](pruning_fixture& in, log_index) { erase<table::people>(in.txn(), {in.alice.id()}); };
  const std::vector<std::pair<deed, std::string>> all{
      {ban, "digest"},
      {[](pruning_fixture& in, log_index) {
         put<table::bot_states>(in.txn(), {in.bob.id(), in.alice.id()}, {{false, bytes(9)}});
       },
       "digest"},
      {[](pruning_fixture& in, log_index at) { erase<table::log>(in.txn(), {at}); }, "missing"},
      {redacted_by(0), "digest"},
      {redacted_by(1), "no entry has deleted"},
      {[&](pruning_fixture& in, log_index at) {
         ban(in, at);
         put_snapshot_mark(in.txn(), digested(in.txn(), read_snapshot_mark(in.txn()).index));
       },
       "different snapshot"}};
  for (const auto& [change, found] : all) {
    pruning_fixture in;
    in.deploy();
    in.remember(1, "one");
    const auto message = in.send();
    in.log_in();
    in.age(100 * day_s);
    change(in, message);
    const auto said = in.verified();
    BOOST_TEST(said.find(found) != std::string::npos, said << " for " << found);
  }
}

BOOST_AUTO_TEST_CASE(no_changed_byte_of_a_piece_goes_unnoticed) {
  deploy();
  remember(1, "one");
  log_in();
  age(100 * day_s);
  const auto mark = read_snapshot_mark(txn());
  auto rows = read_chunk(txn(), mark.index, {}).rows;
  std::size_t unnoticed = 0;
  for (auto& byte : rows) {
    const auto was = std::exchange(byte, static_cast<std::uint8_t>(byte ^ (1U << random.below(8))));
    snapshot_mark found{mark.index};
    unnoticed += add_to_digest(found, rows) && found == mark;
    byte = was;
  }
  BOOST_TEST(unnoticed == 0U);
}

BOOST_AUTO_TEST_CASE(from_level_3_a_pruned_number_is_a_duplicate_only_with_proof) {
  apply(level_raised_entry(3));
  const auto three = batch(alice, bob.id(), 3);
  const auto at = apply(batch_entry(three.serialised)).index;
  rule({.backups = 1, .records = 1});
  want({.what = kind::inbox, .who = bob.id(), .device = bob.device(), .place = 3});
  for (int round = 0; round < 3; ++round)
    age(2);
  BOOST_REQUIRE(is_pruned(txn(), at));
  for (const auto& each : apply(batch_entry(three.serialised)).outcomes)
    BOOST_TEST(name(each.code) == "duplicate");
  alice.tails.clear();
  for (const auto& each : apply(batch_entry(batch(alice, bob.id(), 3, "other ones").serialised)).outcomes)
    BOOST_TEST(name(each.code) == "fork");
}

BOOST_AUTO_TEST_SUITE_END()
