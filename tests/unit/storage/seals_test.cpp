// Seals: what was accepted can be proven, what was refused cannot, and no head stands that is not that of the log.
#include "storage/seals/sealing.hpp"

#include "storage/seals/proofs.hpp"
#include "storage/seals/seal_json.hpp"
#include "storage/verification/verify.hpp"
#include "tests/support/bot_turns.hpp"
#include "tests/support/test_sealer.hpp"
#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <map>

namespace signet::storage {
namespace {

using testing::must;
using testing::person;
using testing::test_sealer;
using testing::view_world;

/// A log that is sealed now and then.
struct sealed_world {
  view_world world;
  test_sealer sealer{world.random};
  person alice, bob;

  explicit sealed_world(bool named = true) : alice{(world.found(), world.join())}, bob{world.join()} {
    if (named)
      name_key();
  }
  void name_key() { BOOST_REQUIRE((world.apply(sealer.name(world.cluster)).code == ec::ok)); }
  tree_head next_head(std::uint64_t size = 0) {
    world.commit();
    return sealer.head(*world.env, size);
  }
  tree_head seal(std::uint64_t size = 0) {
    const auto head = next_head(size);
    BOOST_REQUIRE((world.apply(tree_head_entry(head)).code == ec::ok));
    return head;
  }
  void pass(std::size_t entries) {
    for (; entries > 0; --entries)
      world.pass();
  }
  std::optional<signet::seal> find_seal(log_index index, std::uint32_t leaf) {
    stored_tree tree;
    return make_seal(world.txn(), tree, index, leaf);
  }
};

/// By the definition, from the bytes of every record.
digest slow_root(const read_txn& txn, std::uint64_t begin, std::uint64_t end) {
  if (end - begin == 1)
    return leaf_from_bytes(txn, log_index{end});
  std::uint64_t half = 1;
  while (half * 2 < end - begin)
    half *= 2;
  const auto left = slow_root(txn, begin, begin + half);
  return event_log_tree::node(left, slow_root(txn, begin + half, end));
}

/// Changes a head and signs it again.
template <class Change>
bytes spoilt(tree_head head, const signing_key& key, Change&& change) {
  change(head);
  sign(head, key);
  return tree_head_entry(head);
}

BOOST_AUTO_TEST_SUITE(seals)

BOOST_AUTO_TEST_CASE(a_tree_head_stands_only_if_it_is_that_of_the_log_and_signed_by_a_key_of_the_cluster) {
  sealed_world w;
  const auto head = w.next_head();
  const auto refused = [&](bytes entry, ec why) {
    const bool same = w.world.apply(std::move(entry)).code == why;
    return same && !find_tree_head(w.world.txn());
  };
  BOOST_TEST(refused(spoilt(head, w.sealer.key, [](auto& wrong) { wrong.root.raw[0] ^= 1; }), ec::corrupt));
  BOOST_TEST(refused(spoilt(head, w.sealer.key, [](auto& wrong) { wrong.cluster.raw[0] ^= 1; }), ec::bad_signature));
  BOOST_TEST(refused(spoilt(head, w.sealer.key, [](auto& wrong) { wrong.size += 100; }), ec::too_large));
  BOOST_TEST(refused(spoilt(head, w.sealer.key, [](auto& wrong) { wrong.size = 0; }), ec::version_conflict));
  BOOST_TEST(refused(spoilt(head, w.sealer.node, [](auto&) {}), ec::not_authorized));
  auto unsigned_one = head;
  unsigned_one.time = wall_ms{5};
  BOOST_TEST(refused(tree_head_entry(unsigned_one), ec::bad_signature));

  BOOST_TEST((w.world.apply(tree_head_entry(head)).code == ec::ok));
  BOOST_TEST((find_tree_head(w.world.txn()) == head));
  BOOST_TEST((w.world.apply(tree_head_entry(head)).code == ec::version_conflict));  // said twice
  const auto next = w.next_head();
  BOOST_TEST((w.world.apply(spoilt(next, w.sealer.key, [&](auto& wrong) { wrong.time = {}; })).code == ec::version_conflict));
  BOOST_TEST((w.world.apply(spoilt(next, w.sealer.key, [&](auto& wrong) { wrong.size = value(w.world.index()) + 1; })).code == ec::too_large));
  BOOST_TEST((find_tree_head(w.world.txn()) == head));
}

BOOST_AUTO_TEST_CASE(a_sealing_key_belongs_to_one_node_and_its_next_one_takes_its_place) {
  sealed_world w;
  const auto name = [&](const signing_key& key, const signing_key& node) {
    return w.world.apply(sealing_key_entry(claim_sealing_key(w.world.cluster, key, node))).code;
  };
  const auto other = signing_key::generate(w.world.random), other_node = signing_key::generate(w.world.random);
  BOOST_TEST((name(w.sealer.key, w.sealer.node) == ec::ok));  // again
  BOOST_TEST((name(w.sealer.key, other_node) == ec::key_collision));
  auto forged = claim_sealing_key(w.world.cluster, other, other_node);
  forged.node = w.sealer.node.public_half();
  BOOST_TEST((w.world.apply(sealing_key_entry(forged)).code == ec::bad_signature));
  BOOST_TEST((name(w.sealer.node, w.sealer.node) == ec::bad_signature));  // one key, one role
  BOOST_TEST(read_sealing_keys(w.world.txn()).size() == 1U);

  const auto head = w.next_head();
  BOOST_TEST((name(other, w.sealer.node) == ec::ok));
  BOOST_TEST((w.world.apply(tree_head_entry(head)).code == ec::not_authorized));
  BOOST_TEST((name(w.sealer.key, w.sealer.node) == ec::revoked_key));
  BOOST_TEST((w.world.apply(spoilt(head, other, [](auto&) {})).code == ec::ok));
}

BOOST_AUTO_TEST_CASE(computing_leaves_keeps_no_decrypted_record_in_memory) {
  sealed_world w;
  w.pass(100);
  w.world.commit();
  const auto txn = w.world.env->read();
  const auto rows = txn.rows_so_far();
  const auto size = value(w.world.index());
  slow_root(txn, 0, size);
  BOOST_TEST(txn.rows_so_far() == rows);
  for (std::uint64_t index = 1; index <= size; ++index)
    BOOST_REQUIRE(get<table::log>(txn, {log_index{index}}).has_value());
  BOOST_TEST(txn.rows_so_far() > rows); // otherwise the first check proves nothing
}

BOOST_AUTO_TEST_CASE(roots_are_those_of_the_definition_however_the_log_was_sealed) {
  sealed_world w;
  std::uint64_t size = 0;
  while (size < 1'500) {
    w.pass(1 + w.world.random.below(400));
    const auto up_to = size + 1 + w.world.random.below(value(w.world.index()) - size);
    const auto head = w.seal(up_to);
    BOOST_TEST((head.root == slow_root(w.world.txn(), 0, head.size)));
    size = head.size;
  }
  BOOST_TEST(w.world.txn().count(table::log_nodes::ref) >= 5U + 2U + 1U);
  w.world.close();
  const auto report = must(verify_here(w.world.directory()));
  BOOST_TEST((report.level == verify_level::clean));
}

BOOST_AUTO_TEST_CASE(a_head_reaches_no_further_than_all_nodes_can_compute_in_a_moment) {
  sealed_world w;
  w.pass(tree_growth_max + 100);
  const auto head = w.next_head();
  BOOST_TEST((w.world.apply(tree_head_entry(head)).code == ec::too_large));
  w.seal(tree_growth_max);
  w.seal();
}

/// Messages in all conditions: new ones, doubles, gaps, forks, for nobody; from before there was a sealing key, and behind it.
BOOST_AUTO_TEST_CASE(whatever_was_accepted_has_a_seal_and_nothing_else_has) {
  sealed_world w{false};
  std::map<std::pair<log_index, std::uint32_t>, bool> accepted;
  std::vector<bytes> said;
  const auto submit = [&](bytes batch) {
    const auto done = w.world.apply(batch_entry(batch));
    for (std::uint32_t leaf = 0; leaf < done.outcomes.size(); ++leaf)
      accepted[{done.index, leaf}] = done.outcomes[leaf].code == outcome_code::accepted;
    said.push_back(std::move(batch));
  };
  auto carol = person::make(w.world.random);  // nobody knows her
  for (int round = 0; round < 200; ++round) {
    if (round == 60)
      w.name_key();
    auto& from = w.world.random.below(2) == 0 ? w.alice : w.bob;
    const auto& to = from.id() == w.alice.id() ? w.bob : w.alice;
    std::vector<std::pair<permalink, lane_tail>> tails, none;
    for (const auto& recipient : {to.id(), carol.id()}) {
      const auto stands = read_lane(w.world.txn(), {from.device(), recipient});
      tails.push_back({recipient, {stands.n, stands.link}});
    }
    std::vector<message_draft> drafts;
    for (auto count = 1 + w.world.random.below(6); count > 0; --count)
      drafts.push_back(w.world.draft(from, w.world.random.below(4) == 0 ? carol.id() : to.id(), std::to_string(round)));
    switch (w.world.random.below(5)) {
      case 0:  // lost on the way: the next ones leave a gap
        must(make_batch(from.sign, drafts, tails));
        submit(must(make_batch(from.sign, drafts, tails)).serialised);
        break;
      case 1: submit(must(make_batch(from.sign, drafts, none)).serialised); break;  // forks of the first messages
      case 2:
        if (!said.empty())
          submit(said[w.world.random.below(said.size())]);
        break;
      default: submit(must(make_batch(from.sign, drafts, tails)).serialised);
    }
    if (round % 7 == 0 && round > 60)
      w.seal();
  }
  BOOST_TEST(!w.find_seal(w.world.index(), 0).has_value());  // not covered yet
  w.seal();
  const public_key by_key[] = {w.sealer.key.public_half()}, by_node[] = {w.sealer.node.public_half()}, nobody[] = {w.alice.device()};
  std::size_t good = 0, refused = 0;
  for (const auto& [where, is_accepted] : accepted) {
    const auto made = w.find_seal(where.first, where.second);
    BOOST_REQUIRE(made.has_value() == is_accepted);
    ++(is_accepted ? good : refused);
    if (!made)
      continue;
    BOOST_REQUIRE(verify(*made, by_key).has_value());
    BOOST_REQUIRE(verify(*made, by_node).has_value());
    BOOST_REQUIRE((verify(*made, nobody).error().code == ec::not_authorized));
    BOOST_REQUIRE((read_seal(to_text(*made)) == *made));
    BOOST_REQUIRE((made->message == load_batch(w.world.txn(), where.first).batch.link(where.second)));
    // Who tells of another message of the same batch that it was accepted is found out.
    auto other = *made;
    other.leaf = (made->leaf + 1) % made->leaf_count;
    BOOST_REQUIRE(made->leaf_count == 1 || !verify(other, by_key).has_value());
  }
  BOOST_TEST(good > 100U);
  BOOST_TEST(refused > 100U);
  w.world.close();
  BOOST_TEST((must(verify_here(w.world.directory())).level == verify_level::clean));
}

BOOST_AUTO_TEST_CASE(a_seal_of_which_anything_is_changed_does_not_hold) {
  sealed_world w;
  const auto done = w.world.apply(batch_entry(w.world.batch(w.alice, w.bob.id(), 5).serialised));
  w.pass(9);
  w.seal();
  const auto good = *w.find_seal(done.index, 3);
  const public_key trusted[] = {w.sealer.key.public_half()};
  const auto holds = [&](auto&& change) {
    auto other = good;
    change(other);
    return verify(other, trusted).has_value();
  };
  BOOST_TEST(holds([](auto&) {}));
  BOOST_TEST(!holds([](auto& it) { it.message.raw[0] ^= 1; }));
  BOOST_TEST(!holds([](auto& it) { it.leaf = 2; }));
  BOOST_TEST(!holds([](auto& it) { it.leaf_count = 6; }));
  BOOST_TEST(!holds([](auto& it) { it.batch_path.pop_back(); }));
  BOOST_TEST(!holds([](auto& it) { it.signer.raw[0] ^= 1; }));
  BOOST_TEST(!holds([](auto& it) { it.proof.raw[0] ^= 1; }));
  BOOST_TEST(!holds([](auto& it) { it.index = next(it.index); }));
  BOOST_TEST(!holds([](auto& it) { it.index = {}; }));
  BOOST_TEST(!holds([](auto& it) { it.record.raw[0] ^= 1; }));
  BOOST_TEST(!holds([](auto& it) { it.accepted = {0, 1, 0, 0, 0, 9}; }));
  BOOST_TEST(!holds([](auto& it) { it.accepted.clear(); }));
  BOOST_TEST(!holds([](auto& it) { it.path.front().raw[0] ^= 1; }));
  BOOST_TEST(!holds([](auto& it) { it.path.push_back({}); }));
  BOOST_TEST(!holds([](auto& it) { it.head.size += 1; }));
  BOOST_TEST(!holds([](auto& it) { it.head.root.raw[0] ^= 1; }));
  BOOST_TEST(!holds([](auto& it) { it.head.time = next(it.head.time); }));
  BOOST_TEST(!holds([](auto& it) { it.head.cluster.raw[0] ^= 1; }));
}

BOOST_AUTO_TEST_CASE(seals_are_read_with_a_sentence_for_what_is_wrong) {
  const auto why = [](std::string_view text) { return read_seal(text).error().context; };
  BOOST_TEST(why("[]") == "the document is not a JSON object");
  BOOST_TEST(why("{}") == "\"message\" is missing or invalid");
  BOOST_TEST((read_seal(std::string(seal_bytes_max + 1, ' ')).error().code == ec::too_large));
}

BOOST_AUTO_TEST_CASE(a_checkpoint_finds_a_log_that_was_written_anew_with_all_keys) {
  std::vector<tree_head> heads;
  for (const char* text : {"yes", "no"}) {  // the second time alice says something else, and everything behind it follows
    sealed_world w;
    w.world.apply(batch_entry(w.world.batch(w.alice, w.bob.id(), 1, text).serialised));
    heads.push_back(w.seal());
    w.seal();
    w.world.close();
    const auto found = [&](tree_head kept) {
      verify_options how;
      how.checkpoints = {kept};
      const auto report = must(verify_here(w.world.directory(), how));
      BOOST_REQUIRE(report.findings.size() <= 1U);
      return report.findings.empty() ? "" : report.findings.front().what;
    };
    BOOST_TEST(found(heads.back()) == "");
    BOOST_TEST((heads.size() == 1U || found(heads.front()) == "the log has changed since this checkpoint was signed"));
    auto later = heads.back();
    later.size += 100;
    BOOST_TEST(found(later) == "the checkpoint is not signed by the key that it names");
    sign(later, w.sealer.key);
    BOOST_TEST(found(later) == "the log ends before this checkpoint");
  }
}

// ---- what clients ask for --------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(author_and_recipient_get_the_seal_of_a_message_and_others_hear_of_none) {
  sealed_world w;
  auto carol = w.world.join();
  const std::vector drafts{w.world.draft(w.alice, carol.id()), w.world.draft(w.alice, w.bob.id()), w.world.draft(w.alice, w.bob.id(), "2")};
  const auto batch = must(make_batch(w.alice.sign, drafts, w.alice.tails));
  const auto index = w.world.apply(batch_entry(batch.serialised)).index;
  const auto opened = must(stored_batch::open(batch.serialised));
  stored_tree tree;
  const auto ask = [&](const person& who, seal_request what) -> std::string {
    const auto found = find_seal(w.world.txn(), tree, who.id(), what);
    return found ? "leaf " + std::to_string(found->leaf) : std::string{name(found.error())};
  };
  BOOST_TEST(ask(w.alice, {index, opened.link(1)}) == "not_sealed");
  BOOST_TEST(ask(carol, {index, opened.link(1)}) == "not_found");  // the same before and after
  w.seal();
  BOOST_TEST(ask(w.alice, {index, opened.link(1)}) == "leaf 1");
  BOOST_TEST(ask(w.bob, {index, opened.link(1)}) == "leaf 1");
  BOOST_TEST(ask(w.bob, {index, opened.link(2)}) == "leaf 2");
  BOOST_TEST(ask(carol, {index, opened.link(1)}) == "not_found");
  BOOST_TEST(ask(carol, {index, signet::link{{1}}}) == "not_found");
  // Without a link: the first that is theirs.
  BOOST_TEST(ask(w.alice, {index, {}}) == "leaf 0");
  BOOST_TEST(ask(w.bob, {index, {}}) == "leaf 1");
  BOOST_TEST(ask(w.world.join(), {index, {}}) == "not_found");

  BOOST_TEST(ask(w.alice, {log_index{1}, {}}) == "not_found");  // no batch
  BOOST_TEST(ask(w.alice, {log_index{0}, {}}) == "not_found");
  BOOST_TEST(ask(w.alice, {next(w.world.index()), {}}) == "behind");
  const auto again = w.world.apply(batch_entry(batch.serialised)).index;  // all doubles
  w.seal();
  BOOST_TEST(ask(w.alice, {again, opened.link(1)}) == "not_found");
}

BOOST_AUTO_TEST_CASE(whoever_keeps_a_tree_head_notices_that_the_log_was_written_anew) {
  std::vector<tree_head> kept;  // of the first world
  for (const char* text : {"yes", "no"}) {
    sealed_world w;
    const public_key trusted[] = {w.sealer.node.public_half()}, nobody[] = {w.alice.device()};
    stored_tree tree;
    BOOST_TEST((find_consistency_proof(w.world.txn(), tree, {0}).error() == proof_problem::not_sealed));
    w.world.apply(batch_entry(w.world.batch(w.alice, w.bob.id(), 1, text).serialised));
    std::vector<tree_head> own;
    for (const std::size_t entries : {1, 7, 300, 600, 1}) {
      w.pass(entries);
      own.push_back(w.seal());
    }
    for (const auto& old : own) {
      const auto grown = find_consistency_proof(w.world.txn(), tree, {old.size});
      BOOST_REQUIRE(grown.has_value());
      BOOST_TEST((grown->head == own.back()));
      BOOST_TEST(verify(*grown, old, trusted).has_value());
      BOOST_TEST((must(read_consistency_proof(to_text(*grown))) == *grown));
      BOOST_TEST((verify(*grown, old, nobody).error().code == ec::not_authorized));
      BOOST_TEST(!verify(*grown, std::nullopt, trusted).has_value());
      auto damaged = *grown;
      damaged.path.push_back({});
      BOOST_TEST(!verify(damaged, old, trusted).has_value());
    }
    BOOST_TEST(verify(*find_consistency_proof(w.world.txn(), tree, {0}), std::nullopt, trusted).has_value());
    BOOST_TEST((find_consistency_proof(w.world.txn(), tree, {own.back().size + 1}).error() == proof_problem::behind));
    for (const auto& old : kept)
      BOOST_TEST((verify(*find_consistency_proof(w.world.txn(), tree, {old.size}), old, trusted).error().code == ec::malformed));
    kept = own;
  }
}

BOOST_AUTO_TEST_CASE(requests_for_proofs_and_refusals_are_short_documents) {
  const auto read = [](std::string_view text) { return read_proof_request(text); };
  const signet::link message{{7}};
  BOOST_TEST((must(read(R"({"index":41})")) == proof_request{seal_request{log_index{41}, {}}}));
  BOOST_TEST((must(read(R"({"later":[1],"index":41,"message":")" + message.hex() + "\"}")) == proof_request{seal_request{log_index{41}, message}}));
  BOOST_TEST((must(read(R"({"old_size":0})")) == proof_request{consistency_request{0}}));
  for (const char* wrong : {"", "41", "{}", R"({"index":"41"})", R"({"index":-1})", R"({"index":41,"message":"07"})", R"({"old_size":1.5})"})
    BOOST_TEST((read(wrong).error().code == ec::malformed));
  BOOST_TEST((read(std::string(proof_request_bytes_max + 1, ' ')).error().code == ec::too_large));

  BOOST_TEST(to_text(proof_problem::not_sealed, seal_request{log_index{41}, {}}) == R"({"error":"not_sealed","retry_after_ms":1000,"index":41})");
  BOOST_TEST(to_text(proof_problem::malformed, std::nullopt) == R"({"error":"malformed"})");
  BOOST_TEST((read_proof_refusal(R"({"error":"not_found","old_size":3})") == proof_refusal{"not_found", 0}));
  BOOST_TEST(!read_proof_refusal(R"({"index":41})"));
}

BOOST_AUTO_TEST_CASE(what_is_not_sealed_is_known_and_idle_logs_want_no_head) {
  sealed_world w;
  const auto look = [&] { return read_sealing(w.world.txn(), w.sealer.key.public_half()); };
  BOOST_TEST(look().key_stands);
  BOOST_TEST(look().waits_since.has_value());
  const auto head = w.seal();
  BOOST_TEST(look().size == head.size);
  BOOST_TEST(!look().waits_since.has_value());  // the head itself
  w.pass(2);                                    // elections
  BOOST_TEST(!look().waits_since.has_value());
  w.world.apply(batch_entry(w.world.batch(w.alice, w.bob.id()).serialised));
  BOOST_TEST((look().waits_since == w.world.now));
}

// ---- bots ------------------------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_bot_is_told_of_each_seal_once_and_not_before_it_is_there) {
  sealed_world w;
  auto& world = w.world;
  auto echo = person::make(world.random);
  BOOST_REQUIRE((world.apply(bot_deployed_entry(testing::deployment_of(echo.version, "echo"))).code == ec::ok));
  const auto epoch = world.apply(bot_started_entry(echo.id())).epoch;
  const auto commit = [&](std::vector<bot_turn> turns, bytes_view batch = {}) {
    return world.apply(bot_committed_entry(echo.id(), epoch, turns, batch));
  };
  const auto came = world.apply(batch_entry(world.batch(w.alice, echo.id(), 2).serialised)).index;
  w.seal();

  // Its first turn wants the message sealed that came, the second one what it sends itself, which is the second of that entry.
  auto first = testing::turn_of(w.alice.id(), 1, testing::message_at(inbox_position{1}), 1);
  first.seals = {0};
  auto second = testing::turn_of(w.alice.id(), 2, testing::message_at(inbox_position{2}), 1);
  second.seals = {1};
  const auto asked = commit({first, second}, world.batch(echo, w.alice.id(), 2).serialised);
  BOOST_REQUIRE((asked.code == ec::ok));
  const std::vector<bot_seal_found> expected{{w.alice.id(), {asked.index, came, 0}}, {w.alice.id(), {asked.index, asked.index, 1}}};
  BOOST_TEST(read_bot_seals(world.txn(), echo.id(), {}, 10).empty());
  BOOST_TEST(waits_for_tree_head(world.txn(), echo.id()));

  const auto told = [&](std::uint64_t number, const sealed_place& what, const permalink& user) {
    auto out = testing::turn_of(user, number, {});
    out.cause.what = bot_cause::kind::sealed;
    out.cause.seal = what;
    return out;
  };
  BOOST_TEST((commit({told(3, expected[0].seal, w.alice.id())}).code == ec::version_conflict));  // too early
  w.seal();
  BOOST_TEST((read_bot_seals(world.txn(), echo.id(), {}, 10) == expected));
  BOOST_TEST((read_bot_seals(world.txn(), echo.id(), expected[0], 10) == std::vector{expected[1]}));
  BOOST_TEST(read_bot_seals(world.txn(), w.bob.id(), {}, 10).empty());
  BOOST_TEST(!waits_for_tree_head(world.txn(), echo.id()));

  BOOST_TEST((commit({told(1, expected[0].seal, w.bob.id())}).code == ec::version_conflict));  // not his
  BOOST_TEST((commit({told(3, expected[0].seal, w.alice.id()), told(4, expected[0].seal, w.alice.id())}).code == ec::version_conflict));
  BOOST_TEST((commit({told(3, expected[0].seal, w.alice.id()), told(4, expected[1].seal, w.alice.id())}).code == ec::ok));
  BOOST_TEST((commit({told(5, expected[0].seal, w.alice.id())}).code == ec::version_conflict));  // told
  BOOST_TEST(read_bot_seals(world.txn(), echo.id(), {}, 10).empty());
  for (const auto& each : expected)
    BOOST_TEST(w.find_seal(each.seal.index, each.seal.leaf).has_value());
}

BOOST_AUTO_TEST_CASE(a_turn_that_wants_a_seal_for_what_it_has_not_is_malformed) {
  sealed_world w;
  const auto bot = person::make(w.world.random);
  const auto code = [&](bot_cause cause, std::vector<std::uint32_t> seals) {
    auto turn = testing::turn_of(w.alice.id(), 1, std::move(cause), 1);
    turn.seals = std::move(seals);
    return w.world.apply(bot_committed_entry(bot.id(), 1, std::span{&turn, 1}, {})).code;
  };
  const auto message = testing::message_at(inbox_position{1}), timer = testing::timer_at("tea", wall_ms{1});
  BOOST_TEST((code(message, {0, 1}) == ec::not_found));  // well-formed; there is no such bot
  BOOST_TEST((code(message, {2}) == ec::malformed));
  BOOST_TEST((code(message, {1, 1}) == ec::malformed));
  BOOST_TEST((code(timer, {1}) == ec::not_found));
  BOOST_TEST((code(timer, {0}) == ec::malformed));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace
} // namespace signet::storage
