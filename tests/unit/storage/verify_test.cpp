// Damage of every kind, and whether verify finds it. SIGNET_DAMAGES sets how many random damages of each kind are tried.
#include "storage/verification/verify.hpp"

#include "messages/entries/subjects.hpp"
#include "storage/replica/store.hpp"
#include "storage/inspection/describe.hpp"
#include "tests/support/bot_turns.hpp"
#include "tests/support/records_on_disk.hpp"
#include "tests/support/test_sealer.hpp"
#include "storage/views/gateway_state.hpp"
#include "tests/support/view_world.hpp"
#include "tests/support/watchers.hpp"

#include <boost/test/unit_test.hpp>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>

namespace signet::storage {
namespace {

namespace fs = std::filesystem;
using testing::failed;
using testing::message_at;
using testing::must;
using testing::person;
using testing::scratch_directory;
using testing::seeded_random;
using testing::set_aside;
using testing::turn_of;
using testing::view_world;
using testing::vouched_for;

constexpr std::uint64_t map_bytes = 64 << 20;

std::size_t damages() {
  const char* asked = std::getenv("SIGNET_DAMAGES");
  return asked != nullptr ? std::strtoul(asked, nullptr, 10) : 100;
}

/// A directory with something in every table that can hold something; made once.
struct sample {
  view_world world{5, map_bytes};
  fs::path data = world.directory();
  std::vector<std::pair<table_ref, bytes>> replicated_keys;
  std::vector<digest> record_hashes;  ///< of record i + 1
  std::map<std::pair<std::string_view, bytes>, bytes> rows;

  sample() {
    world.found();
    seal();
    auto alice = world.join(), bob = world.join(), echo = person::make(world.random);
    deploy(echo, alice.sign);
    world.pass();
    auto again = world.batch(alice, bob.id(), 7);
    world.apply(batch_entry(again.serialised));
    world.apply(batch_entry(again.serialised));
    for (int i = 0; i < 6; ++i) {
      world.apply(batch_entry(world.batch(alice, bob.id(), 3).serialised));
      world.apply(batch_entry(world.batch(bob, alice.id(), 2).serialised));
      world.apply(batch_entry(world.batch(alice, echo.id(), 1).serialised));
    }
    auto forged = must(make_message(world.draft(alice, bob.id(), "other"), lane_number{2}, again.links[0]));
    world.apply(batch_entry(must(make_batch(alice.sign, std::span{&forged, 1})).serialised));
    for (int i = 0; i < 4; ++i) {
      session_opening open{{alice.id(), alice.device(), "c" + std::to_string(i)},
                           wall_ms{value(world.now) + 3'600'000},
                           {random_id<token_nonce>(world.random), world.now, wall_ms{value(world.now) + 60'000}},
                           {}};
      world.apply(session_opened_entry(open));
    }
    const cursor_moved moved[] = {{bob.id(), bob.device(), inbox_position{9}}, {alice.id(), alice.device(), inbox_position{2}}};
    world.apply(cursors_entry(moved));
    const security_event event[] = {{{"login_failed", bytes(32, 1), {}, "bad_proof", "192.0.2.1"}, 3}};
    world.apply(security_events_entry(event));
    let_work(echo, alice.id());
    world.apply(testing::granted(world.cluster, bob.id(), 1, wall_ms{value(world.now) + 60'000}));
    world.apply(roster_changed_entry({.what = roster_change::kind::add, .who = bob.id()}));
    world.apply(roster_changed_entry({.what = roster_change::kind::invite, .invitation = random_id<digest>(world.random), .uses = 1}));
    for (const auto& key : {alice.device(), bob.device()})
      world.apply(node_vouched_entry({"a", make_voucher(alice.sign, world.cluster, key, wall_ms{value(world.now) + 60'000})}));
    std::vector<session_closing> closings;  // she goes, and comes back
    for (const auto& each : read_sessions(world.txn(), alice.id()))
      closings.push_back({{alice.id(), alice.device(), each.client_id}, each.row.epoch, "disconnected"});
    world.apply(sessions_closed_entry(closings));
    world.apply(session_opened_entry({{alice.id(), alice.device(), "c"}, wall_ms{value(world.now) + 3'600'000}, {}, {}}));
    auto fresh = signing_key::generate(world.random);
    identity_draft draft;
    draft.keys = {{key_purpose::update, &bob.update}, {key_purpose::sign, &fresh}};
    world.apply(identity_entry(must(make_next_identity(bob.version, draft, bob.update)).serialised()));
    world.apply(batch_entry(world.batch(alice, bob.id(), 4).serialised));

    let_go(alice, bob, echo);
    for (auto where : all_tables())
      world.txn().scan(where, {}, [&](const row& found) {
        rows[{where.name, to_bytes(found.key)}] = to_bytes(found.value);
        if (is_replicated(where))
          replicated_keys.emplace_back(where, to_bytes(found.key));
        return true;
      });
    scan<table::log>(world.txn(), {}, [&](const log_key& key, const log_record& record) {
      record_hashes.push_back(record_hash(key.index, record));
      return true;
    });
    world.close();
  }

  /// So much that a subtree is complete.
  void seal() {
    const testing::test_sealer sealer{world.random};
    world.apply(sealer.name(world.cluster));
    while (value(world.index()) < 256) {
      const security_event event[] = {{{"login_failed", {}, {}, "try " + to_string(world.index()), {}}, 1}};
      world.apply(security_events_entry(event));
    }
    world.commit();
    if (!world.apply(tree_head_entry(sealer.head(*world.env))).all_good())
      throw std::runtime_error("the tree head is refused");
  }
  bot_deployment deploy(const person& bot, const signing_key& by, std::uint64_t step = 0) {
    const bytes program(300, 7);
    const program_part part{hash(label::program, program), program.size(), 0, program};
    world.apply(program_stored_entry(part));
    const auto out = vouched_for(testing::deployment_of(bot.version, "echo", R"({"wants_presence":true})"), part.program,
                                 world.cluster, by, step);
    world.apply(bot_deployed_entry(out));
    return out;
  }
  /// Rows of what lets contents go.
  void let_go(testing::person& alice, const testing::person& bob, testing::person& bot) {
    using kind = retention_command::kind;
    world.apply(level_raised_entry(2));
    auto guest = world.join();
    world.apply(reader_named_entry(signed_by(alice.sign, world.cluster, {alice.id(), alice.device(), 1, {}, 1, {}})));
    auto draft = world.draft(guest, bot.id());
    draft.expires = wall_ms{UINT64_MAX};
    const file_name file{guest.id(), random_id<digest>(world.random), 5};
    for (const auto what : {file_change::kind::announced, file_change::kind::stored})
      world.apply(file_changed_entry({what, file, 60}));
    auto laden = world.draft(guest, guest.id());
    laden.file = file.id();
    laden.version = {guest.id(), 1, random_id<signet::link>(world.random), {}};
    for (const auto& each : {draft, laden})
      world.apply(batch_entry(must(make_batch(guest.sign, std::array{each}, guest.tails)).serialised));
    auto turn = testing::turn_of(guest.id(), 1, testing::message_at(read_inbox_head(world.txn(), bot.id())));
    turn.state = bot_memory{false, bytes(8, 1)};
    turn.mail = {{bot.id(), "day/1", {}, bytes(8, 1)}};
    turn.rows = {{"slots/9", guest.id(), *turn.state}};
    world.apply(bot_ordered_entry({.bot = bot.id(), .what = bot_order_given::kind::configure, .user = {}, .settings = {{"a", bot_setting::kind::plain}}}));
    turn.messages = 1;
    turn.audiences = {{0, {guest.id()}}};
    world.apply(bot_committed_entry(bot.id(), find_bot(world.txn(), bot.id())->epoch, {&turn, 1}, world.batch(bot, to_many).serialised));
    world.apply(retention_entry({.what = kind::rules, .node = "a", .rules = {.read = 1}}));
    world.apply(retention_entry({.what = kind::person, .node = "a", .who = world.join().id()}));
    world.now = wall_ms{value(world.now) + 1'000};
    for (int i = 0; i < 2; ++i)
      world.apply(retention_entry({.what = kind::step, .place = 4'096, .until = world.now}));
    fold();
    world.apply(retention_entry({.what = kind::inbox, .who = alice.id(), .device = alice.device(), .place = 4}));
    world.apply(batch_entry(world.batch(alice, bob.id(), 4).serialised));
    // Rows of feature level 3.
    world.apply(level_raised_entry(3));
    const file_name snapshot{alice.id(), random_id<digest>(world.random), 5};
    for (const auto what : {file_change::kind::announced, file_change::kind::stored})
      world.apply(file_changed_entry({what, snapshot, 60}));
    world.apply(gateway_changed_entry({alice.device(), true}));
    world.apply(account_saved_entry({alice.id(), alice.device(), snapshot.id(), 1, 0, find_identity(world.txn(), alice.id())->version}));
    using step = file_bucket_change::kind;
    const auto moved = world.apply(file_bucket_entry({.what = step::moved, .location = "s3://bucket/"})).index;
    const auto claimed = world.apply(file_bucket_entry({.what = step::claimed, .setting = moved, .epoch = 1})).index;
    world.apply(file_bucket_entry({.what = step::begun, .setting = claimed, .file = snapshot.id(), .secret = snapshot.root}));
    const auto two = world.batch(alice, bob.id(), 2);
    const auto at = world.apply(batch_entry(two.serialised)).index;
    world.apply(copies_found_entry({at, {{.index = at, .original = at, .link = two.links[1], .author = alice.id()}}}));
    world.apply(erasures_restored_entry(std::array{erasure{erasure::kind::message, alice.id(), two.links[0], value(at)}}));
    world.apply(batch_entry(world.batch(guest, bot.id(), 2).serialised));
    const auto head = value(read_inbox_head(world.txn(), bot.id()));
    std::array turns{testing::turn_of(guest.id(), 2, testing::message_at(inbox_position{head - 1})),
                     testing::turn_of(guest.id(), 3, testing::message_at(inbox_position{head}))};
    turns[0].marks.journal = journal_change::suspends;
    turns[1].what = bot_turn::outcome::checkpoint;
    turns[1].marks = {.begun = true};
    world.apply(bot_committed_entry(bot.id(), find_bot(world.txn(), bot.id())->epoch, turns, {}));
    world.apply(retention_entry({.what = kind::person, .node = "a", .who = world.join().id()}));  // its purge stays queued
    world.apply(level_raised_entry(4));  // lists the open invocations
    for (int i = 0; i < 2; ++i)  // the second redacts the first
      world.apply(push_changed_entry({alice.id(), alice.device(), true, bytes(8, 1)}));
    world.apply(level_raised_entry(5));
    auto late = world.join();
    gateway_update saved{.what = gateway_update::kind::claim, .gateway = alice.device(), .holder = "a"};
    world.apply(gateway_updated_entry(saved));
    saved.what = gateway_update::kind::save;
    saved.sequence = saved.epoch = read_gateway_lease(world.txn(), alice.device()).epoch;
    saved.puts = {{alice.id(), random_id<gateway_row_name>(world.random), 0, {}, bytes(8, 1)}};
    for (int i = 0; i < 2; ++i, world.apply(gateway_updated_entry(saved)))  // the second redacts the first
      ++saved.sequence;
    world.apply(sessions_opened_entry(std::array{session_opening{{late.id(), late.device(), "grouped"}, wall_ms{value(world.now) + 60'000}, {}, {}}}));
    world.apply(batch_entry(world.batch(late, bot.id()).serialised));
    auto letter = set_aside(turn_of(late.id(), 1, message_at(read_inbox_head(world.txn(), bot.id()))));
    letter.letter = {letter_kind::turn, late.id()};
    auto edit = turn_of(id_of_actor("day/2"), 1, {.what = bot_cause::kind::timer, .timer = timers::operator_order{{}, false}, .seal = {}});
    edit.mail = {{bot.id(), "day/2", {}, {}}};
    world.apply(bot_committed_entry(bot.id(), 0, {&edit, 1}, {}));
    auto backend = world.join();
    world.apply(batch_entry(world.batch(backend, bot.id()).serialised));
    auto request = turn_of(backend.id(), 1, message_at(read_inbox_head(world.txn(), bot.id())));
    request.rows = {encode(subject_mark{must(subject_id(backend.id(), "customer"))})};
    world.apply(bot_committed_entry(bot.id(), find_bot(world.txn(), bot.id())->epoch, {&request, 1}, {}));
    watch_grant grant{late.id(), wall_ms{value(world.now) + 60'000}, 1, alice.device(), {}, "echo", true};
    grant.signature = alice.sign.sign(label::grant, grant_content(world.cluster, grant));
    world.apply(watch_granted_entry(grant));
    world.apply(bot_committed_entry(bot.id(), find_bot(world.txn(), bot.id())->epoch, {&letter, 1}, {}));
    world.apply(retention_entry({.what = kind::person, .node = "a", .who = guest.id()}));  // it waits for the open invocation
    const auto first = find_bot(world.txn(), bot.id())->release;
    const auto steps = read_charter(world.txn(), bot.id()).steps;
    const auto second = deploy(bot, alice.sign, steps + 1);
    world.apply(bot_ordered_entry(testing::back_to(first, second, world.cluster, alice.sign, steps + 2)));
  }

  /// Rows of records that are pruned, and still lie in the log.
  void fold() {
    const testing::test_sealer sealer{world.random};
    auto guest = world.join();
    const auto said = world.batch(guest, guest.id());
    const auto at = world.apply(batch_entry(said.serialised)).index;
    world.apply(cursors_entry(std::array{cursor_moved{guest.id(), guest.device(), inbox_position{1}}}));
    world.apply(retention_entry({.what = retention_command::kind::message, .who = guest.id(), .device = guest.device(), .message = said.links[0], .place = value(at)}));
    world.apply(retention_entry({.what = retention_command::kind::rules, .node = "a", .rules = {.records = 1}}));
    world.apply(sealer.name(world.cluster));
    world.commit();
    world.apply(tree_head_entry(sealer.head(*world.env)));
    world.now = wall_ms{value(world.now) + 2'000};
    world.apply(retention_entry({.what = retention_command::kind::step, .place = 4'096, .until = world.now}));
  }

  /// Answers one message, remembers something, sets a timer; gives up two, and tries one of them again.
  void let_work(person& bot, const permalink& user) {
    const auto epoch = world.apply(bot_started_entry(bot.id())).epoch;
    auto first = turn_of(user, 1, message_at(inbox_position{1}), 1);
    first.state = bot_memory{true, to_bytes(as_bytes(R"({"count":1})"))};
    first.seals = {0, 1};
    first.timers = {{"later", wall_ms{value(world.now) + 60'000}, {1, 2, 3}}};
    const bot_turn turns[] = {first, set_aside(turn_of(user, 2, message_at(inbox_position{2}))),
                              set_aside(turn_of(user, 3, message_at(inbox_position{3})))};
    const auto reply = world.batch(bot, user);
    if (!world.apply(bot_committed_entry(bot.id(), epoch, turns, reply.serialised)).all_good())
      throw std::runtime_error("the bot's turns are refused");
    world.apply(bot_ordered_entry({bot.id(), bot_order_given::kind::retry, 2, {}}));
    world.apply(bot_committed_entry(bot.id(), epoch, std::vector{failed(turn_of(user, 4, message_at(inbox_position{4})))}, {}));
  }

  static const sample& one() {
    static const sample only;
    return only;
  }
  std::uint64_t records() const { return record_hashes.size(); }
};

/// A copy of the sample, to be damaged.
struct copy_of_sample {
  scratch_directory scratch{testing::memory_directory()};
  fs::path data = scratch.path() / "data";

  copy_of_sample() {
    fs::create_directory(data);
    fs::copy_file(sample::one().data / "data.mdb", data / "data.mdb");
  }
  /// What somebody can do who has the disk and knows the format: rows with good checks.
  template <class Change>
  void change(Change&& with) {
    environment_options options;
    options.directory = data;
    options.map_bytes = map_bytes;
    auto env = must(environment::open(options, all_tables()));
    auto txn = env->write();
    with(txn);
    txn.commit();
  }
  verify_report check(std::vector<known_head> heads = {}) const {
    verify_options options;
    options.heads = std::move(heads);
    options.scratch = scratch.path();
    options.map_bytes = map_bytes;
    return must(verify_here(data, options));
  }
  verify_report check_in_child() const {
    verify_options options;
    options.scratch = scratch.path();
    options.map_bytes = map_bytes;
    options.stalled_ms = 20'000;
    return must(verify(data, options));
  }
  bytes file() const {
    std::ostringstream content;
    content << std::ifstream{data / "data.mdb", std::ios::binary}.rdbuf();
    return to_bytes(as_bytes(content.view()));
  }
  void write_file(const bytes& content) const {
    std::ofstream out{data / "data.mdb", std::ios::binary | std::ios::trunc};
    out.write(reinterpret_cast<const char*>(content.data()), static_cast<std::streamsize>(content.size()));
  }
};

std::string told(const verify_report& report) { return to_json(report).dump(1); }
bool mentions(const verify_report& report, std::string_view kind, std::string_view table) {
  return std::any_of(report.findings.begin(), report.findings.end(),
                     [&](const auto& each) { return each.kind == kind && each.table == table; });
}

/// The log as it stands, to be written back in another form.
struct whole_record {
  term at{};
  std::uint8_t type = 0;
  digest previous;
  bytes payload;
};
std::vector<whole_record> read_log(const read_txn& txn) {
  std::vector<whole_record> out;
  scan<table::log>(txn, {}, [&](const log_key&, const log_record& record) {
    out.push_back({record.term, record.type, record.previous, to_bytes(record.payload)});
    return true;
  });
  return out;
}
/// Numbers them from 1 on, and makes the chain fit again.
void write_log(write_txn& txn, const std::vector<whole_record>& records) {
  const auto before = txn.count(table::log::ref);
  digest previous;
  std::uint64_t index = 0;
  for (const auto& each : records) {
    const log_record record{each.at, each.type, previous, each.payload};
    put<table::log>(txn, {log_index{++index}}, record);
    previous = record_hash(log_index{index}, record);
  }
  while (index < before)
    erase<table::log>(txn, {log_index{++index}});
}

BOOST_AUTO_TEST_SUITE(verification)

BOOST_AUTO_TEST_CASE(a_store_that_is_what_its_log_says_is_clean) {
  const auto& origin = sample::one();
  std::set<std::string_view> tables;
  for (const auto& [where, key] : origin.replicated_keys)
    tables.insert(where.name);
  const auto all = all_tables();
  // Every replicated table has a row to lose.
  BOOST_CHECK_EQUAL(tables.size(), static_cast<std::size_t>(std::count_if(all.begin(), all.end(), is_replicated)));

  copy_of_sample copy;
  for (const auto& report : {copy.check(), copy.check_in_child()}) {
    BOOST_CHECK_MESSAGE(report.level == verify_level::clean, told(report));
    BOOST_CHECK_EQUAL(report.records, origin.records());
    BOOST_CHECK_EQUAL(report.rows, origin.replicated_keys.size());
    BOOST_CHECK(report.head_hash == origin.record_hashes.back());
    BOOST_CHECK(report.signatures > 20);
    BOOST_CHECK_EQUAL(report.cluster, origin.world.cluster.hex());
    const auto& applied = origin.rows.at({"state", to_bytes(as_bytes("applied"))});
    BOOST_CHECK(report.state_hash == applied_row::decode(applied)->state_hash);
  }
}

BOOST_AUTO_TEST_CASE(a_store_that_the_replica_founded_and_wrote_is_clean) {
  scratch_directory scratch{testing::memory_directory()};
  replica_options options;
  options.directory = scratch.path() / "data";
  options.map_bytes = map_bytes;
  options.consensus.self = raft::server_id{1};
  options.measure = [] { return space{map_bytes, 0, 100ULL << 30, 50ULL << 30}; };
  seeded_random random{3};
  const auto cluster = random_id<cluster_id>(random);
  BOOST_REQUIRE(replica_store::found(options, {cluster, {{raft::server_id{1}, "one", raft::member_role::voter}}}));
  for (std::uint64_t start = 1; start <= 2; ++start) {
    auto store = must(replica_store::open(options, steady_ms{start * 1000}, wall_ms{1'700'000'000'000}));
    auto someone = person::make(random);
    BOOST_REQUIRE(store->propose(someone.entry()));
    for (std::uint64_t turn = 1; turn <= 3; ++turn)
      store->turn(steady_ms{start * 1000 + turn}, wall_ms{1'700'000'000'000 + turn});
  }
  verify_options how;
  how.scratch = scratch.path();
  how.map_bytes = map_bytes;
  const auto report = must(verify(options.directory, how));
  BOOST_CHECK_MESSAGE(report.level == verify_level::clean, told(report));
  BOOST_CHECK_EQUAL(report.cluster, cluster.hex());
  BOOST_CHECK_EQUAL(report.signatures, 6U);
}

BOOST_AUTO_TEST_CASE(every_edited_removed_or_added_row_of_a_view_is_found_and_named) {
  const auto& origin = sample::one();
  seeded_random random{11};
  for (std::size_t trial = 0; trial < damages(); ++trial) {
    copy_of_sample copy;
    const auto& row = origin.replicated_keys[random.below(origin.replicated_keys.size())];
    const auto& where = row.first;
    const auto& key = row.second;
    auto damaged_key = key;
    const auto how = random.below(3);
    copy.change([&](write_txn& txn) {
      auto value = to_bytes(*txn.get(where, key));
      if (how == 0 || (how == 1 && value.empty())) {
        txn.erase(where, key);
      } else if (how == 1) {
        value[random.below(value.size())] ^= static_cast<std::uint8_t>(1 + random.below(255));
        txn.put(where, key, value);
      } else {
        damaged_key[random.below(key.size())] ^= static_cast<std::uint8_t>(1 + random.below(255));
        txn.put(where, damaged_key, value);
      }
    });
    const auto report = copy.check();
    // A new key may by chance be that of another row; then that one is another than the log gives.
    BOOST_CHECK_MESSAGE(report.level == verify_level::tampering, "trial " << trial << " table " << where.name);
    BOOST_CHECK_MESSAGE(std::any_of(report.findings.begin(), report.findings.end(),
                                    [&](const auto& each) {
                                      return each.table == where.name && each.key == to_hex(damaged_key);
                                    }),
                        "trial " << trial << "\n" << told(report));
  }
}

BOOST_AUTO_TEST_CASE(what_a_node_remembers_of_its_peers_is_no_view_but_must_be_readable) {
  member_seen_row seen;
  seen.store.raw[0] = 1;
  seen.server_id = 2;
  seen.committed = log_index{7};
  copy_of_sample sound, damaged;
  sound.change([&](write_txn& txn) { put<table::members_seen>(txn, {"b"}, seen); });
  BOOST_CHECK_MESSAGE(sound.check().level == verify_level::clean, told(sound.check()));
  damaged.change([&](write_txn& txn) { txn.put(table::members_seen::ref, as_bytes("b"), as_bytes("too short")); });
  const auto report = damaged.check();
  BOOST_CHECK(report.level == verify_level::needs_resync);
  BOOST_REQUIRE(report.findings.size() == 1);
  BOOST_CHECK_EQUAL(report.findings[0].kind, "local");
  BOOST_CHECK_EQUAL(report.findings[0].table, "members_seen");
}

BOOST_AUTO_TEST_CASE(two_rows_that_changed_places_are_found) {
  const auto& origin = sample::one();
  seeded_random random{12};
  for (std::size_t trial = 0; trial < damages() / 4; ++trial) {
    const auto& row = origin.replicated_keys[random.below(origin.replicated_keys.size())];
    const auto& where = row.first;
    const auto& key = row.second;
    const auto& other_row = origin.replicated_keys[random.below(origin.replicated_keys.size())];
    const auto& other_where = other_row.first;
    const auto& other_key = other_row.second;
    const auto left = origin.rows.at({where.name, key}), right = origin.rows.at({other_where.name, other_key});
    if (left == right)
      continue;
    copy_of_sample copy;
    copy.change([&](write_txn& txn) {
      txn.put(where, key, right);
      txn.put(other_where, other_key, left);
    });
    const auto report = copy.check();
    BOOST_CHECK_MESSAGE(report.level == verify_level::tampering,
                        where.name << ' ' << to_hex(key) << ", " << other_where.name << ' ' << to_hex(other_key) << "\n"
                                   << told(report));
  }
}

BOOST_AUTO_TEST_CASE(every_edited_or_removed_log_record_is_found) {
  const auto& origin = sample::one();
  seeded_random random{13};
  for (std::size_t trial = 0; trial < damages(); ++trial) {
    copy_of_sample copy;
    const log_index index{1 + random.below(origin.records())};
    copy.change([&](write_txn& txn) {
      if (random.below(4) == 0) {
        erase<table::log>(txn, {index});
        return;
      }
      auto value = to_bytes(*txn.get(table::log::ref, encode_key(log_key{index})));
      value[random.below(value.size())] ^= static_cast<std::uint8_t>(1 + random.below(255));
      txn.put(table::log::ref, encode_key(log_key{index}), value);
    });
    // The newest record is named by no other: somebody must have kept the head.
    const auto report = copy.check({{log_index{origin.records()}, origin.record_hashes.back()}});
    BOOST_CHECK_MESSAGE(report.level == verify_level::tampering,
                        "trial " << trial << " record " << value(index) << "\n" << told(report));
  }
}

BOOST_AUTO_TEST_CASE(records_removed_reordered_or_edited_under_a_chain_made_to_fit_are_found_by_their_effects) {
  seeded_random random{14};
  for (std::size_t trial = 0; trial < damages() / 2; ++trial) {
    copy_of_sample copy;
    std::string what;
    copy.change([&](write_txn& txn) {
      auto records = read_log(txn);
      const auto at = random.below(records.size() - 1);
      switch (random.below(3)) {
        case 0:
          what = "removed " + std::to_string(at + 1);
          records.erase(records.begin() + static_cast<std::ptrdiff_t>(at));
          break;
        case 1:
          what = "swapped " + std::to_string(at + 1);
          std::swap(records[at], records[at + 1]);
          break;
        default: {
          // Any record of a batch, somewhere in what its author has signed. Of a redacted record that is gone.
          std::vector<std::size_t> batches;
          for (std::size_t i = 0; i < records.size(); ++i)
            if (records[i].type == 1 && load_batch(records[i].payload) && !trailer_of(records[i].payload))
              batches.push_back(i);
          const auto chosen = batches[random.below(batches.size())];
          auto& payload = records[chosen].payload;
          auto loaded = load_batch(payload);
          const auto body = loaded->batch.body(static_cast<std::uint32_t>(random.below(loaded->batch.size())));
          const auto offset = static_cast<std::size_t>(body.data() - loaded->raw.view().data());
          payload[offset + random.below(body.size())] ^= static_cast<std::uint8_t>(1 + random.below(255));
          what = "edited a body of record " + std::to_string(chosen + 1);
        }
      }
      write_log(txn, records);
    });
    const auto report = copy.check();
    BOOST_CHECK_MESSAGE(report.level == verify_level::tampering, "trial " << trial << ' ' << what << "\n" << told(report));
  }
}

BOOST_AUTO_TEST_CASE(a_history_rewritten_with_all_that_follows_is_found_by_a_head_that_somebody_kept) {
  const auto& origin = sample::one();
  seeded_random random{15};
  for (std::size_t trial = 0; trial < damages() / 4; ++trial) {
    copy_of_sample copy;
    // Cuts the log, and writes views that fit what is left: perfect, but for what others remember.
    const auto keep = 2 + random.below(origin.records() - 2);
    copy.change([&](write_txn& txn) {
      auto records = read_log(txn);
      records.resize(keep);
      for (const auto& [where, key] : origin.replicated_keys)
        txn.erase(where, key);
      write_log(txn, records);
      applier apply;
      for (std::uint64_t i = 1; i <= keep; ++i)
        if (records[i - 1].type == 1)
          apply.apply(txn, log_index{i}, records[i - 1].payload);
        else
          apply.pass(txn, log_index{i});
    });
    const auto alone = copy.check();  // unless a redacted record names an entry that was cut off
    BOOST_CHECK_MESSAGE(std::ranges::all_of(alone.findings, [](const auto& each) { return each.kind == "husk"; }), told(alone));
    const auto known = keep + random.below(origin.records() - keep) + 1;
    const auto report = copy.check({{log_index{known}, origin.record_hashes[known - 1]}});
    BOOST_CHECK(report.level == verify_level::tampering);
    BOOST_CHECK(mentions(report, "head", "log"));
    BOOST_CHECK(copy.check({{log_index{keep}, origin.record_hashes[keep - 1]}}).level == alone.level);
  }
}

BOOST_AUTO_TEST_CASE(a_record_with_a_signature_that_does_not_hold_is_named) {
  copy_of_sample copy;
  log_index forged{};
  copy.change([&](write_txn& txn) {
    auto records = read_log(txn);
    for (std::size_t i = 0; i < records.size() && value(forged) == 0; ++i) {
      auto loaded = records[i].type == 1 ? load_batch(records[i].payload) : std::nullopt;
      if (!loaded)
        continue;
      const auto& proof = loaded->batch.proof().raw;
      auto found = std::search(records[i].payload.begin(), records[i].payload.end(), proof.begin(), proof.end());
      BOOST_REQUIRE(found != records[i].payload.end());
      *found ^= 1;
      forged = log_index{i + 1};
    }
    write_log(txn, records);
  });
  // Views do not depend on signatures, so nothing else is wrong.
  const auto report = copy.check();
  BOOST_CHECK_EQUAL(report.findings_total, 1U);
  BOOST_REQUIRE(mentions(report, "signature", "log"));
  BOOST_CHECK_EQUAL(report.findings[0].key, std::to_string(value(forged)));
  BOOST_CHECK(report.level == verify_level::tampering);
}

BOOST_AUTO_TEST_CASE(an_accident_in_a_view_is_repairable_and_one_in_the_log_is_not) {
  const auto& origin = sample::one();
  seeded_random random{16};
  const auto flip_behind = [](const copy_of_sample& copy, bytes_view needle) {
    auto content = copy.file();
    std::size_t flipped = 0;
    // Every copy: LMDB keeps older versions of a page.
    for (auto at = content.begin();
         (at = std::search(at, content.end(), needle.begin(), needle.end())) != content.end(); ++at) {
      content[static_cast<std::size_t>(at - content.begin()) + needle.size()] ^= 0x10;
      ++flipped;
    }
    copy.write_file(content);
    return flipped;
  };
  // Bytes that stand in one row only.
  const auto stands_elsewhere = [&](table_ref where, const bytes& needle) {
    std::size_t rows = 0;
    for (const auto& [name, value] : origin.rows) {
      rows += std::search(name.second.begin(), name.second.end(), needle.begin(), needle.end()) != name.second.end();
      rows += std::search(value.begin(), value.end(), needle.begin(), needle.end()) != value.end();
    }
    return rows > 1 || origin.rows.at({where.name, needle}).empty();
  };
  std::set<std::string_view> tried;
  for (const auto& [where, key] : origin.replicated_keys) {
    if (tried.contains(where.name) || key.size() < 32 || stands_elsewhere(where, key))
      continue;
    tried.insert(where.name);
    copy_of_sample copy;
    BOOST_REQUIRE(flip_behind(copy, key) > 0);
    const auto report = copy.check_in_child();
    BOOST_CHECK_MESSAGE(report.level == verify_level::repairable, where.name << "\n" << told(report));
    BOOST_CHECK_EQUAL(report.findings_total, 1U);
    BOOST_CHECK_MESSAGE(mentions(report, "row", where.name), told(report));
    BOOST_CHECK_EQUAL(report.findings.at(0).key, to_hex(key));
  }
  for (auto table : {"lanes", "inbox", "forks"})
    BOOST_CHECK_MESSAGE(tried.contains(table), table);

  copy_of_sample copy;
  const auto key = encode_key(log_key{log_index{4}});
  auto content = copy.file();
  for (const auto& each : testing::find_on_disk(as_text(content), log_index{4}))
    content[each.at + 40] ^= 0x10;
  copy.write_file(content);
  const auto report = copy.check_in_child();
  BOOST_CHECK_MESSAGE(report.level == verify_level::needs_resync, told(report));
  BOOST_REQUIRE(mentions(report, "row", "log"));
  BOOST_CHECK_EQUAL(report.findings[0].key, to_hex(key.view()));
}

BOOST_AUTO_TEST_CASE(random_damage_of_the_file_is_found_or_lies_in_unused_bytes) {
  const auto& origin = sample::one();
  seeded_random random{17};
  std::size_t found = 0, unused = 0, killed = 0;
  for (std::size_t trial = 0; trial < damages() * 2; ++trial) {
    copy_of_sample copy;
    auto content = copy.file();
    const auto page = random.below(content.size() / 4096) * 4096;
    std::string what;
    switch (random.below(8)) {
      case 0:
        what = "page zeroed";
        std::fill_n(content.begin() + static_cast<std::ptrdiff_t>(page), 4096, std::uint8_t{0});
        break;
      case 1: {
        what = "page misdirected";
        const auto other = random.below(content.size() / 4096) * 4096;
        std::copy_n(content.begin() + static_cast<std::ptrdiff_t>(other), 4096,
                    content.begin() + static_cast<std::ptrdiff_t>(page));
        break;
      }
      case 2:
        what = "file cut";
        content.resize(page);
        break;
      default:
        what = "bit flipped";
        content[random.below(content.size())] ^= static_cast<std::uint8_t>(1U << random.below(8));
    }
    copy.write_file(content);
    verify_options options;
    options.scratch = copy.scratch.path();
    options.map_bytes = map_bytes;
    options.stalled_ms = 20'000;
    const auto report = verify(copy.data, options);
    if (!report || report->level != verify_level::clean) {
      ++found;
      killed += report && std::any_of(report->findings.begin(), report->findings.end(), [](const auto& each) {
                  return each.what.find("reads the file crashed") != std::string::npos;
                });
      continue;
    }
    // Called clean: then every row must be what it was.
    ++unused;
    environment_options how;
    how.directory = copy.data;
    how.map_bytes = map_bytes;
    how.read_only = true;
    auto env = must(environment::open(how, all_tables()));
    auto txn = env->read();
    std::map<std::pair<std::string_view, bytes>, bytes> rows;
    for (auto where : all_tables())
      txn.scan(where, {}, [&](const row& each) {
        rows[{where.name, to_bytes(each.key)}] = to_bytes(each.value);
        return true;
      });
    BOOST_CHECK_MESSAGE(rows == origin.rows, "trial " << trial << ": " << what << " at " << page);
  }
  BOOST_TEST_MESSAGE(found << " found, of these " << killed << " killed the reader; " << unused << " in unused bytes");
  BOOST_CHECK(found > 0);
}

BOOST_AUTO_TEST_CASE(a_file_that_kills_its_reader_is_reported_not_suffered) {
  copy_of_sample copy;
  auto content = copy.file();
  // Meta pages are sound, everything behind them is gone: touching it is a SIGBUS.
  content.resize(2 * 4096);
  copy.write_file(content);
  const auto report = copy.check_in_child();
  BOOST_CHECK(report.level == verify_level::needs_resync);
  BOOST_CHECK_MESSAGE(mentions(report, "structure", ""), told(report));
}

BOOST_AUTO_TEST_CASE(local_rows_that_are_missing_are_named) {
  copy_of_sample copy;
  copy.change([](write_txn& txn) { erase<table::meta>(txn, {"hard-state"}); });
  const auto report = copy.check();
  BOOST_CHECK(report.level == verify_level::needs_resync);
  BOOST_CHECK(mentions(report, "local", "meta"));
}

BOOST_AUTO_TEST_CASE(what_cannot_be_verified_is_an_error_not_a_finding) {
  scratch_directory nothing;
  auto absent = verify(nothing.path());
  BOOST_REQUIRE(!absent);
  BOOST_CHECK(absent.error().code == ec::not_found);

  copy_of_sample copy;
  {
    environment_options options;
    options.directory = copy.data;
    options.map_bytes = map_bytes;
    auto env = must(environment::open(options, all_tables()));
    auto live = verify(copy.data);
    BOOST_REQUIRE(!live);
    BOOST_CHECK(live.error().code == ec::locked);
  }
  copy.change([](write_txn& txn) {
    bytes newer;
    format_row{format_version + 5, format_version + 1}.encode(newer);
    put<table::meta>(txn, {"format"}, {newer});
  });
  auto newer = verify(copy.data);
  BOOST_REQUIRE(!newer);
  BOOST_CHECK(newer.error().code == ec::wrong_format);
}

BOOST_AUTO_TEST_CASE(progress_is_told_and_nothing_is_left_behind) {
  copy_of_sample copy;
  verify_options options;
  options.scratch = copy.scratch.path();
  options.map_bytes = map_bytes;
  std::size_t ticks = 0;
  options.progress = [&](const verify_progress& now) {
    ++ticks;
    BOOST_CHECK(!now.stage.empty());
  };
  BOOST_CHECK(must(verify(copy.data, options)).level == verify_level::clean);
  BOOST_CHECK(ticks > 0);
  std::size_t entries = 0;
  for (const auto& each : fs::directory_iterator{copy.scratch.path()}) {
    ++entries;
    BOOST_CHECK(each.path().filename() == "data");
  }
  BOOST_CHECK_EQUAL(entries, 1U);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace
} // namespace signet::storage
