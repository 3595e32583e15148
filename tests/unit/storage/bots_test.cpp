// What the log may say of bots. A turn counts only if it is the next one of its conversation, for a cause that still waits,
// under the newest epoch; all turns and messages of an entry count, or none. What is refused leaves no trace in any table.
#include "storage/apply/apply.hpp"
#include "storage/views/bots.hpp"
#include "storage/views/letters.hpp"

#include "tests/support/bot_turns.hpp"
#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <array>
#include <deque>
#include <map>

namespace signet::storage {
namespace {

using testing::back_to;
using testing::deployment_of;
using testing::failed;
using testing::message_at;
using testing::must;
using testing::person;
using testing::set_aside;
using testing::timer_at;
using testing::turn_of;
using testing::view_world;
using testing::vouched_for;

using order = bot_order_given::kind;

/// Of everything that all nodes share, but the applied index, which every entry moves.
digest rows_of(const read_txn& txn) {
  hasher all{label::state};
  for (auto where : all_tables())
    if (is_replicated(where))
      txn.scan(where, {}, [&](const row& each) {
        if (where.slot != table::state::ref.slot || as_text(each.key) != "applied")
          all.add(as_bytes(where.name)).add(each.key).add(each.value);
        return true;
      });
  return all.finish();
}

struct told {
  ec code = ec::ok;
  bool changed = false;
  bool accepted = false;  ///< one of its messages at least
  entry_result result;
};
told tell(view_world& world, bytes entry) {
  const auto before = rows_of(world.txn());
  told out;
  out.result = world.apply(std::move(entry));
  out.code = out.result.code;
  out.changed = rows_of(world.txn()) != before;
  out.accepted = std::any_of(out.result.outcomes.begin(), out.result.outcomes.end(),
                             [](const auto& each) { return each.code == outcome_code::accepted; });
  return out;
}
bool as_hoped(bool is_so, const told& said) {
  if (!is_so)
    BOOST_TEST_MESSAGE("it says " << name(said.code) << (said.changed ? ", and rows have changed" : ""));
  return is_so;
}
bool accepts(view_world& world, bytes entry) {
  const auto said = tell(world, std::move(entry));
  return as_hoped(said.result.all_good() && said.changed, said);
}
/// Refused with this code, and nothing has happened.
bool refuses(view_world& world, bytes entry, ec why) {
  const auto said = tell(world, std::move(entry));
  return as_hoped(said.code == why && !said.changed && !said.accepted, said);
}
/// Answered as the first time, and nothing has happened.
bool repeats(view_world& world, bytes entry) {
  const auto said = tell(world, std::move(entry));
  return as_hoped(said.result.all_good() && !said.changed && !said.accepted, said);
}

/// A bot that runs, and two people who know it.
struct bot_world {
  view_world world;
  person alice, bob, echo;
  std::uint16_t rules;
  std::uint64_t epoch = 0;

  explicit bot_world(std::uint64_t seed = 1, std::uint16_t judged_by = bot_rules_newest)
    : world{seed}, alice{(world.found(), world.join())}, bob{world.join()}, echo{person::make(world.random)}, rules{judged_by} {
    BOOST_REQUIRE(accepts(world, bot_deployed_entry(deployment_of(echo.version, "echo"))));
    start();
  }
  void start() { epoch = world.apply(bot_started_entry(echo.id(), rules)).epoch; }

  /// Messages to the bot, in one entry. The position of the last one.
  inbox_position say(person& from, std::size_t count = 1) {
    BOOST_REQUIRE(world.apply(batch_entry(world.batch(from, echo.id(), count).serialised)).all_good());
    return read_inbox_head(world.txn(), echo.id());
  }
  bytes reply(const person& to, std::size_t count = 1) { return world.batch(echo, to.id(), count).serialised; }

  conversation_row talk(const person& user) { return read_conversation(world.txn(), echo.id(), user.id()); }
  bot_row row() { return *find_bot(world.txn(), echo.id()); }
  std::vector<std::uint64_t> queue(const person& user) {
    std::vector<std::uint64_t> out;
    for (const auto& each : read_bot_queue(world.txn(), echo.id(), user.id(), talk(user).handled, 1'000))
      out.push_back(value(each.position));
    return out;
  }
  bytes memory(const person& user) {
    const auto found = find_bot_memory(world.txn(), echo.id(), user.id());
    return found ? found->data : bytes{};
  }

  /// The turn that this conversation is at, for this cause.
  bot_turn next(const person& user, bot_cause cause, std::uint32_t messages = 0) {
    const auto stands = talk(user);
    auto out = turn_of(user.id(), stands.turn + 1, std::move(cause), messages);
    out.attempt = stands.attempts + 1;
    return out;
  }
  bytes entry(std::vector<bot_turn> turns, bytes_view batch = {}) { return bot_committed_entry(echo.id(), epoch, turns, batch); }
  bool commits(std::vector<bot_turn> turns, bytes_view batch = {}) { return accepts(world, entry(std::move(turns), batch)); }
  bool refuses_turns(std::vector<bot_turn> turns, bytes_view batch = {}, ec why = ec::version_conflict) {
    return refuses(world, entry(std::move(turns), batch), why);
  }
  ec tell_bot(order what, std::uint64_t number = 0, const permalink& user = {}) {
    return world.apply(bot_ordered_entry({echo.id(), what, number, user})).code;
  }
  /// Gives up the message at this position; the number of the letter.
  std::uint64_t bury(const person& user, inbox_position at, bool pause = false) {
    BOOST_REQUIRE(commits({set_aside(next(user, message_at(at)), pause)}));
    return row().letters;
  }
};

bot_cause again(bot_cause cause, std::uint64_t letter) {
  cause.letter = letter;
  return cause;
}

bytes some_program(std::size_t size) {
  bytes out(size);
  for (std::size_t i = 0; i < size; ++i)
    out[i] = static_cast<std::uint8_t>(i * 31 + i / 251);
  return out;
}
program_part part_of(const bytes& program, std::uint32_t part) {
  const auto first = part * program_part_bytes, last = std::min(program.size(), first + program_part_bytes);
  return {hash(label::program, program), program.size(), part,
          bytes(program.begin() + static_cast<std::ptrdiff_t>(first), program.begin() + static_cast<std::ptrdiff_t>(last))};
}

BOOST_AUTO_TEST_SUITE(bots_in_the_log)

// ---- programs --------------------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_program_comes_in_parts_in_any_order_and_again) {
  view_world world;
  world.found();
  const auto program = some_program(2 * program_part_bytes + 100);
  const auto digest = hash(label::program, program);
  for (std::uint32_t part : {2U, 0U}) {
    BOOST_TEST(accepts(world, program_stored_entry(part_of(program, part))));
    BOOST_TEST(repeats(world, program_stored_entry(part_of(program, part))));
    BOOST_TEST(!read_program(world.txn(), digest).has_value());
  }
  BOOST_TEST(accepts(world, program_stored_entry(part_of(program, 1))));
  BOOST_TEST((read_program(world.txn(), digest) == program));
}

BOOST_AUTO_TEST_CASE(a_part_that_does_not_fit_its_program_is_refused) {
  view_world world;
  world.found();
  const auto program = some_program(program_part_bytes + 100);
  const auto spoilt = [&](std::uint32_t part, auto&& how) {
    auto out = part_of(program, part);
    how(out);
    return program_stored_entry(out);
  };
  BOOST_TEST(refuses(world, spoilt(0, [](auto& part) { part.data.pop_back(); }), ec::malformed));
  BOOST_TEST(refuses(world, spoilt(1, [](auto& part) { part.data.push_back(0); }), ec::malformed));
  BOOST_TEST(refuses(world, spoilt(1, [](auto& part) { part.part = 2; }), ec::malformed));
  BOOST_TEST(refuses(world, spoilt(0, [](auto& part) { part.size_bytes = program_bytes_max + 1; }), ec::malformed));
  BOOST_TEST(refuses(world, spoilt(0, [](auto& part) { part.size_bytes = 0; }), ec::malformed));
  BOOST_TEST(accepts(world, program_stored_entry(part_of(program, 0))));
  BOOST_TEST(refuses(world, spoilt(1, [](auto& part) {
    part.size_bytes -= 1;
    part.data.pop_back();
  }), ec::version_conflict));
}

// ---- deployments -----------------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_deployment_publishes_the_bot_and_what_it_runs) {
  view_world world;
  world.found();
  const auto echo = person::make(world.random);
  BOOST_TEST(!find_bot_named(world.txn(), "echo").has_value());
  const auto said = tell(world, bot_deployed_entry(deployment_of(echo.version, "echo", R"({"name":"echo"})")));
  BOOST_TEST((said.code == ec::ok));
  BOOST_TEST((find_identity(world.txn(), echo.id())->link == echo.version.link()));
  BOOST_TEST((find_bot_named(world.txn(), "echo") == echo.id()));
  const auto row = *find_bot(world.txn(), echo.id());
  BOOST_TEST(row.epoch == 0U);  // nobody runs it yet
  BOOST_TEST((row.release == said.result.index));
  const auto release = *find_release(world.txn(), echo.id());
  BOOST_TEST(release.manifest == R"({"name":"echo"})");
  BOOST_TEST(release.program.is_zero());
  BOOST_TEST((release.time == world.now));
}

BOOST_AUTO_TEST_CASE(a_program_runs_only_if_all_of_it_is_there_and_is_what_its_name_says) {
  view_world world;
  world.found();
  const auto echo = person::make(world.random), operator_key = person::make(world.random);
  const auto program = some_program(program_part_bytes + 7);
  const auto deploy = [&](const digest& what) {
    return bot_deployed_entry(vouched_for(deployment_of(echo.version, "echo"), what, world.cluster, operator_key.sign));
  };
  const auto digest = hash(label::program, program);
  BOOST_TEST(refuses(world, deploy(digest), ec::not_found));
  world.apply(program_stored_entry(part_of(program, 0)));
  BOOST_TEST(refuses(world, deploy(digest), ec::not_found));
  world.apply(program_stored_entry(part_of(program, 1)));
  BOOST_TEST(accepts(world, deploy(digest)));
  BOOST_TEST((find_release(world.txn(), echo.id())->program == digest));
  BOOST_TEST((find_release(world.txn(), echo.id())->signer == operator_key.device()));

  const auto other = part_of(some_program(50), 0);
  auto spoilt = other;
  spoilt.data[3] ^= 1;
  BOOST_TEST((world.apply(program_stored_entry(spoilt)).code == ec::corrupt));
  BOOST_TEST(refuses(world, deploy(other.program), ec::not_found));
  BOOST_TEST((world.apply(program_stored_entry(other)).code == ec::ok));  // it was forgotten
  BOOST_TEST(accepts(world, deploy(other.program)));
}

BOOST_AUTO_TEST_CASE(a_signature_covers_cluster_name_program_and_manifest) {
  view_world world;
  world.found();
  const auto echo = person::make(world.random), one = person::make(world.random), other = person::make(world.random);
  const auto program = part_of(some_program(50), 0), second = part_of(some_program(60), 0);
  world.apply(program_stored_entry(program));
  world.apply(program_stored_entry(second));
  const auto good = vouched_for(deployment_of(echo.version, "echo", "{}"), program.program, world.cluster, one.sign);
  const auto spoilt = [&](auto&& how) {
    auto out = good;
    how(out);
    return bot_deployed_entry(out);
  };
  BOOST_TEST(refuses(world, spoilt([](auto& what) { what.name = "echo2"; }), ec::bad_signature));
  BOOST_TEST(refuses(world, spoilt([](auto& what) { what.manifest = R"({"network":true})"; }), ec::bad_signature));
  BOOST_TEST(refuses(world, spoilt([&](auto& what) { what.program = second.program; }), ec::bad_signature));
  BOOST_TEST(refuses(world, spoilt([&](auto& what) { what.signer = other.device(); }), ec::bad_signature));
  BOOST_TEST(refuses(world, spoilt([](auto& what) { what.signer = {}, what.signature = {}; }), ec::bad_signature));
  BOOST_TEST(refuses(world, spoilt([](auto& what) { what.signature = {}; }), ec::malformed));
  const auto elsewhere = random_id<cluster_id>(world.random);
  BOOST_TEST(refuses(world, bot_deployed_entry(vouched_for(good, program.program, elsewhere, one.sign)), ec::bad_signature));
  BOOST_TEST(accepts(world, bot_deployed_entry(good)));
}

BOOST_AUTO_TEST_CASE(a_name_belongs_to_one_bot_and_a_bot_has_one_name) {
  bot_world s;
  const auto other = person::make(s.world.random);
  BOOST_TEST(refuses(s.world, bot_deployed_entry(deployment_of(other.version, "echo")), ec::already_exists));
  BOOST_TEST(!find_identity(s.world.txn(), other.id()).has_value());
  BOOST_TEST(refuses(s.world, bot_deployed_entry(deployment_of(s.echo.version, "other")), ec::already_exists));
  BOOST_TEST(accepts(s.world, bot_deployed_entry(deployment_of(other.version, "other"))));
  auto foreign = deployment_of(other.version, "third");
  foreign.bot = s.alice.id();
  BOOST_TEST(refuses(s.world, bot_deployed_entry(foreign), ec::not_authorized));
}

BOOST_AUTO_TEST_CASE(the_operator_goes_back_to_an_earlier_release) {
  bot_world s;
  const auto first = s.row().release;
  const auto second = s.world.apply(bot_deployed_entry(deployment_of(s.echo.version, "echo", R"({"version":2})"))).index;
  BOOST_TEST((s.row().release == second));
  BOOST_TEST(s.row().epoch == s.epoch);  // whoever runs it goes on
  BOOST_TEST((s.tell_bot(order::release, value(first)) == ec::ok));
  BOOST_TEST((s.row().release == first));
  BOOST_TEST(find_release(s.world.txn(), s.echo.id())->manifest == "{}");
  BOOST_TEST(read_releases(s.world.txn(), s.echo.id()).size() == 2U);
  BOOST_TEST(refuses(s.world, bot_ordered_entry({s.echo.id(), order::release, value(second) + 1, {}}), ec::not_found));
}

// ---- who says what it runs -------------------------------------------------------------------------------------------

/// A bot's name, and people who want to say what runs under it.
struct owner_world {
  view_world world;
  person alice, bob, bot;
  std::uint64_t version = 0;

  owner_world() : alice{(world.found(), world.join())}, bob{world.join()}, bot{person::make(world.random)} {}
  bot_deployment something() { return deployment_of(bot.version, "greeter", R"({"version":)" + std::to_string(++version) + "}"); }
  bytes deployed(const signing_key& by, std::uint64_t step) {
    return bot_deployed_entry(vouched_for(something(), {}, world.cluster, by, step));
  }
  bytes rolled_back(log_index to, const signing_key& by, std::uint64_t step) {
    return bot_ordered_entry(back_to(to, deployment_of(bot.version, "greeter"), world.cluster, by, step));
  }
  log_index runs() { return find_bot(world.txn(), bot.id())->release; }
  permalink owner() { return read_charter(world.txn(), bot.id()).owner; }
  ec hand_over(const permalink& to) { return world.apply(bot_ordered_entry({bot.id(), order::hand_over, 0, to})).code; }
};

BOOST_AUTO_TEST_CASE(who_deploys_a_name_first_owns_it) {
  owner_world s;
  BOOST_TEST(refuses(s.world, s.deployed(person::make(s.world.random).sign, 1), ec::unknown_identity));
  BOOST_TEST(refuses(s.world, s.deployed(s.alice.update, 1), ec::wrong_key_purpose));
  BOOST_TEST(accepts(s.world, s.deployed(s.alice.sign, 1)));
  BOOST_TEST((s.owner() == s.alice.id()));
  const auto first = s.runs();
  BOOST_TEST(refuses(s.world, s.deployed(s.bob.sign, 2), ec::not_authorized));
  BOOST_TEST(refuses(s.world, s.deployed(s.bot.sign, 2), ec::not_authorized));  // nor do those who run the cluster pass for her
  BOOST_TEST(refuses(s.world, bot_deployed_entry(s.something()), ec::not_authorized));  // as in an older log
  BOOST_TEST(accepts(s.world, s.deployed(s.alice.sign, 2)));
  BOOST_TEST((s.runs() > first));
  BOOST_TEST(refuses(s.world, s.rolled_back(first, s.bob.sign, 3), ec::not_authorized));
  BOOST_TEST(refuses(s.world, bot_ordered_entry({s.bot.id(), order::release, value(first), {}}), ec::not_authorized));
  BOOST_TEST(accepts(s.world, s.rolled_back(first, s.alice.sign, 3)));
  BOOST_TEST((s.runs() == first));
}

BOOST_AUTO_TEST_CASE(what_an_owner_has_signed_counts_once) {
  owner_world s;
  const auto first = s.deployed(s.alice.sign, 1), second = s.deployed(s.alice.sign, 2);
  BOOST_TEST(refuses(s.world, second, ec::version_conflict));
  BOOST_TEST(accepts(s.world, first));
  BOOST_TEST(repeats(s.world, first));
  const auto old = s.runs();
  BOOST_TEST(accepts(s.world, second));
  BOOST_TEST(refuses(s.world, first, ec::version_conflict));
  const auto back = s.rolled_back(old, s.alice.sign, 3);
  BOOST_TEST(accepts(s.world, back));
  BOOST_TEST(repeats(s.world, back));
  BOOST_TEST(accepts(s.world, s.deployed(s.alice.sign, 4)));
  BOOST_TEST(refuses(s.world, back, ec::version_conflict));
  auto forged = back_to(old, deployment_of(s.bot.version, "greeter"), s.world.cluster, s.alice.sign, 3);
  forged.step = 5;
  BOOST_TEST(refuses(s.world, bot_ordered_entry(forged), ec::bad_signature));
}

BOOST_AUTO_TEST_CASE(an_owner_may_change_keys_and_a_key_that_is_revoked_says_nothing_more) {
  owner_world s;
  BOOST_TEST(accepts(s.world, s.deployed(s.alice.sign, 1)));
  const auto fresh = signing_key::generate(s.world.random);
  identity_draft draft;
  draft.keys = {{key_purpose::update, &s.alice.update}, {key_purpose::sign, &fresh}};
  BOOST_REQUIRE(accepts(s.world, identity_entry(must(make_next_identity(s.alice.version, draft, s.alice.update)).serialised())));
  BOOST_TEST(refuses(s.world, s.deployed(s.alice.sign, 2), ec::revoked_key));
  BOOST_TEST(accepts(s.world, s.deployed(fresh, 2)));
}

BOOST_AUTO_TEST_CASE(those_who_run_the_cluster_hand_a_bot_over) {
  owner_world s;
  BOOST_TEST(accepts(s.world, s.deployed(s.bot.sign, 1)));  // with the key that only nodes have
  BOOST_TEST((s.owner() == s.bot.id()));
  BOOST_TEST(refuses(s.world, s.deployed(s.alice.sign, 2), ec::not_authorized));
  BOOST_TEST((s.hand_over(person::make(s.world.random).id()) == ec::not_found));
  BOOST_TEST((s.hand_over(s.alice.id()) == ec::ok));
  BOOST_TEST(refuses(s.world, s.deployed(s.bot.sign, 2), ec::not_authorized));
  BOOST_TEST(accepts(s.world, s.deployed(s.alice.sign, 2)));
  BOOST_TEST((s.hand_over({}) == ec::ok));
  BOOST_TEST(accepts(s.world, s.deployed(s.bot.sign, 3)));
}

BOOST_AUTO_TEST_CASE(a_bot_of_an_older_log_falls_to_who_deploys_it_next) {
  owner_world s;
  BOOST_TEST(accepts(s.world, bot_deployed_entry(s.something())));
  BOOST_TEST(accepts(s.world, bot_deployed_entry(s.something())));
  BOOST_TEST(s.owner().is_zero());
  BOOST_TEST(s.world.txn().count(table::bot_charters::ref) == 0U);
  BOOST_TEST(accepts(s.world, s.deployed(s.alice.sign, 1)));
  BOOST_TEST(refuses(s.world, s.deployed(s.bob.sign, 2), ec::not_authorized));
}

BOOST_AUTO_TEST_CASE(the_newest_releases_can_be_run_again_and_older_programs_are_forgotten) {
  owner_world s;
  auto other = person::make(s.world.random);
  std::vector<digest> programs;
  std::vector<log_index> releases;
  const auto deploy = [&](const person& bot, const char* name, const digest& program, std::uint64_t step) {
    return bot_deployed_entry(vouched_for(deployment_of(bot.version, name), program, s.world.cluster, s.alice.sign, step));
  };
  const auto is_there = [&](const digest& program) { return read_program(s.world.txn(), program).has_value(); };
  const auto store = [&](std::size_t i) {
    const auto program = some_program(program_part_bytes + 100 + i);
    for (std::uint32_t part : {0U, 1U})
      BOOST_REQUIRE((s.world.apply(program_stored_entry(part_of(program, part))).code == ec::ok));
    return hash(label::program, program);
  };
  for (std::size_t i = 0; i < bot_releases_kept; ++i) {
    programs.push_back(store(i));
    BOOST_TEST(accepts(s.world, deploy(s.bot, "greeter", programs.back(), i + 1)));
    releases.push_back(s.runs());
  }
  BOOST_TEST(accepts(s.world, deploy(other, "other", programs[1], 1)));
  BOOST_TEST(std::all_of(programs.begin(), programs.end(), is_there));
  for (std::size_t i = bot_releases_kept; i < bot_releases_kept + 2; ++i) {
    programs.push_back(store(i));
    BOOST_TEST(accepts(s.world, deploy(s.bot, "greeter", programs.back(), i + 1)));
  }
  BOOST_TEST(!is_there(programs[0]));
  BOOST_TEST(is_there(programs[1]));  // another bot runs it
  BOOST_TEST(std::all_of(programs.begin() + 2, programs.end(), is_there));
  BOOST_TEST(s.world.txn().count(table::program_parts::ref) == 2 * (programs.size() - 1));
  BOOST_TEST(read_releases(s.world.txn(), s.bot.id()).size() == bot_releases_kept);
  BOOST_TEST(refuses(s.world, s.rolled_back(releases[1], s.alice.sign, 8), ec::not_found));
  BOOST_TEST(accepts(s.world, s.rolled_back(releases[2], s.alice.sign, 8)));
  BOOST_TEST(refuses(s.world, deploy(s.bot, "greeter", programs[0], 9), ec::not_found));  // so it is sent again
  BOOST_TEST((store(0) == programs[0]));
  BOOST_TEST(accepts(s.world, deploy(s.bot, "greeter", programs[0], 9)));
}

// ---- who runs it -----------------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(nothing_counts_before_somebody_runs_the_bot) {
  bot_world s;
  const auto other = person::make(s.world.random);
  BOOST_TEST(refuses(s.world, bot_started_entry(other.id()), ec::not_found));
  BOOST_TEST(refuses(s.world, bot_committed_entry(other.id(), 0, std::vector{turn_of(s.alice.id(), 1, {})}, {}), ec::not_found));
  BOOST_REQUIRE(accepts(s.world, bot_deployed_entry(deployment_of(other.version, "other"))));
  BOOST_REQUIRE(s.world.apply(batch_entry(s.world.batch(s.alice, other.id()).serialised)).all_good());
  const auto turn = turn_of(s.alice.id(), 1, message_at(inbox_position{1}));
  BOOST_TEST(refuses(s.world, bot_committed_entry(other.id(), 0, std::vector{turn}, {}), ec::version_conflict));
  const auto epoch = s.world.apply(bot_started_entry(other.id())).epoch;
  BOOST_TEST(accepts(s.world, bot_committed_entry(other.id(), epoch, std::vector{turn}, {})));
}

BOOST_AUTO_TEST_CASE(an_older_epoch_is_refused_and_told_the_newer_one) {
  bot_world s;
  const auto turn = s.next(s.alice, message_at(s.say(s.alice)));
  const auto old = s.epoch;
  s.start();
  BOOST_TEST(s.epoch > old);
  for (const auto& each : {turn, failed(turn), set_aside(turn)}) {
    const auto said = tell(s.world, bot_committed_entry(s.echo.id(), old, std::vector{each}, {}));
    BOOST_TEST((said.code == ec::taken_over));
    BOOST_TEST(said.result.epoch == s.epoch);
    BOOST_TEST(!said.changed);
  }
  BOOST_TEST(refuses(s.world, bot_committed_entry(s.echo.id(), s.epoch + 1, std::vector{turn}, {}), ec::taken_over));
  BOOST_TEST(s.commits({turn}));
}

// ---- turns -----------------------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_turn_handles_a_message_and_its_reply_stands_in_the_same_entry) {
  bot_world s;
  s.say(s.alice, 2);
  BOOST_TEST(s.queue(s.alice) == (std::vector<std::uint64_t>{1, 2}), boost::test_tools::per_element());
  const auto reply = s.reply(s.alice, 2);
  const auto answer = s.world.apply(s.entry({s.next(s.alice, message_at(inbox_position{1}), 2)}, reply));
  BOOST_TEST(answer.all_good());
  BOOST_TEST((answer.identity == s.echo.id()));
  BOOST_TEST((read_inbox_head(s.world.txn(), s.alice.id()) == inbox_position{2}));
  BOOST_TEST((read_lane(s.world.txn(), {s.echo.device(), s.alice.id()}).index == answer.index));
  BOOST_TEST(s.queue(s.alice) == (std::vector<std::uint64_t>{2}), boost::test_tools::per_element());
  BOOST_TEST(s.talk(s.alice).turn == 1U);
  BOOST_TEST(s.row().turns == 1U);
  BOOST_TEST(s.commits({s.next(s.alice, message_at(inbox_position{2}))}));
  BOOST_TEST(s.queue(s.alice).empty());
  BOOST_TEST(s.world.txn().count(table::bot_queue::ref) == 0U);
}

BOOST_AUTO_TEST_CASE(only_the_next_turn_and_attempt_of_a_conversation_count) {
  bot_world s;
  s.say(s.alice, 3);
  const auto first = s.next(s.alice, message_at(inbox_position{1}));
  const auto with = [&](std::uint64_t number, std::uint32_t attempt) {
    auto out = first;
    out.number = number;
    out.attempt = attempt;
    return out;
  };
  BOOST_TEST(s.refuses_turns({with(2, 1)}));
  BOOST_TEST(s.refuses_turns({with(1, 2)}));
  BOOST_TEST(s.refuses_turns({with(0, 1)}, {}, ec::malformed));
  BOOST_TEST(s.refuses_turns({with(1, 0)}, {}, ec::malformed));
  BOOST_TEST(s.refuses_turns({}, {}, ec::malformed));
  BOOST_TEST(s.commits({first}));
  const auto other = s.reply(s.alice);
  auto taken = s.next(s.alice, message_at(inbox_position{2}), 1);
  taken.number = 1;
  BOOST_TEST(s.refuses_turns({taken}, other));  // another turn under a number that stands
}

BOOST_AUTO_TEST_CASE(a_turn_needs_a_cause_that_waits) {
  bot_world s;
  s.say(s.alice, 2);
  s.say(s.bob);
  for (auto position : {0, 2, 3, 4})  // none, too early, another one's, nobody's
    BOOST_TEST(s.refuses_turns({s.next(s.alice, message_at(inbox_position{static_cast<std::uint64_t>(position)}))}), position);
  BOOST_TEST(s.refuses_turns({s.next(s.alice, timer_at("tea", wall_ms{5}))}));
  BOOST_TEST(s.refuses_turns({s.next(s.alice, again(message_at(inbox_position{1}), 1))}));
  BOOST_TEST(s.commits({s.next(s.alice, message_at(inbox_position{1}))}));
  BOOST_TEST(s.refuses_turns({s.next(s.alice, message_at(inbox_position{1}))}));
  BOOST_TEST(s.commits({s.next(s.bob, message_at(inbox_position{3}))}));
  for (auto kind : {bot_cause::kind::online, bot_cause::kind::offline}) {
    bot_cause cause;
    cause.what = kind;
    BOOST_TEST(s.refuses_turns({s.next(s.alice, cause)}));
  }
  BOOST_TEST(s.talk(s.alice).turn == 1U);
  BOOST_TEST(s.queue(s.alice) == (std::vector<std::uint64_t>{2}), boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(a_coming_or_going_is_a_cause_once_and_in_its_order) {
  bot_world s;
  BOOST_REQUIRE(accepts(s.world, bot_deployed_entry(deployment_of(s.echo.version, "echo", R"({"wants_presence":true})"))));
  const auto open = [&](const person& who, const char* client) {
    BOOST_REQUIRE((s.world.apply(session_opened_entry({{who.id(), who.device(), client}, wall_ms{value(s.world.now) + 60'000}, {}, {}})).code == ec::ok));
  };
  const auto close = [&](const person& who, const char* client) {
    const session_closing closing[] = {{{who.id(), who.device(), client}, find_session(s.world.txn(), who.id(), client)->epoch, "disconnected"}};
    s.world.apply(sessions_closed_entry(closing));
  };
  const auto newest = [&](const person& who) {
    const auto row = find_presence(s.world.txn(), s.echo.id(), who.id());
    return row ? row->newest : 0;
  };
  const auto change = [](bool online, std::uint64_t number) {
    bot_cause out;
    out.what = online ? bot_cause::kind::online : bot_cause::kind::offline;
    out.change = number;
    return out;
  };
  open(s.alice, "phone");
  open(s.bob, "phone");
  s.say(s.alice);
  BOOST_TEST(s.commits({s.next(s.alice, message_at(inbox_position{1}))}));
  open(s.alice, "tablet");
  open(s.alice, "phone");  // in place of the one before
  close(s.alice, "phone");
  close(s.bob, "phone");   // the bot does not know him
  BOOST_TEST(newest(s.alice) == 0U);
  BOOST_TEST(newest(s.bob) == 0U);
  close(s.alice, "tablet");
  open(s.alice, "phone");
  close(s.alice, "phone");
  const auto last = newest(s.alice);
  for (const auto& wrong : {change(true, last - 2), change(true, last - 1), change(false, last + 1), change(false, last - 3), change(false, 0)})
    BOOST_TEST(s.refuses_turns({s.next(s.alice, wrong)}));
  auto first = s.next(s.alice, change(false, last - 2));
  auto second = turn_of(s.alice.id(), first.number + 1, change(true, last - 1));
  BOOST_TEST(s.refuses_turns({first, turn_of(s.alice.id(), first.number + 1, change(false, last - 2))}));
  BOOST_TEST(s.commits({first, second}));
  BOOST_TEST(s.refuses_turns({s.next(s.alice, change(true, last - 1))}));
  BOOST_TEST(s.commits({set_aside(s.next(s.alice, change(false, last)))}));
  BOOST_TEST(newest(s.alice) == 0U);
  BOOST_TEST(s.world.txn().count(table::presence_changes::ref) == 0U);
  BOOST_TEST((s.tell_bot(order::retry, 1) == ec::ok));
  BOOST_TEST(s.commits({s.next(s.alice, again(change(false, last), 1))}));
}

BOOST_AUTO_TEST_CASE(turns_of_many_conversations_stand_in_one_entry_each_behind_those_before_it) {
  bot_world s;
  s.say(s.alice, 2);
  s.say(s.bob, 1);
  s.say(s.alice, 1);
  std::vector<message_draft> drafts{s.world.draft(s.echo, s.alice.id()), s.world.draft(s.echo, s.bob.id()),
                                    s.world.draft(s.echo, s.alice.id())};
  const auto batch = must(make_batch(s.echo.sign, drafts, s.echo.tails)).serialised;
  const std::vector<bot_turn> turns{turn_of(s.alice.id(), 1, message_at(inbox_position{1}), 1),
                                    turn_of(s.bob.id(), 1, message_at(inbox_position{3}), 1),
                                    turn_of(s.alice.id(), 2, message_at(inbox_position{2}), 0),
                                    turn_of(s.alice.id(), 3, message_at(inbox_position{4}), 1)};
  auto turned = turns;
  std::swap(turned[2], turned[3]);
  BOOST_TEST(s.refuses_turns(turned, batch));
  BOOST_TEST(s.commits(turns, batch));
  BOOST_TEST(s.row().turns == 4U);
  BOOST_TEST(s.talk(s.alice).turn == 3U);
  BOOST_TEST((read_inbox_head(s.world.txn(), s.alice.id()) == inbox_position{2}));
  BOOST_TEST(read_users_waiting(s.world.txn(), s.echo.id(), {}, 10).empty());
}

BOOST_AUTO_TEST_CASE(one_bad_turn_or_message_and_nothing_of_the_entry_has_happened) {
  bot_world s;
  s.say(s.alice, 2);
  s.say(s.bob);
  const auto good = turn_of(s.alice.id(), 1, message_at(inbox_position{1}), 1);
  const auto reply = s.reply(s.alice);
  auto late = turn_of(s.bob.id(), 2, message_at(inbox_position{3}));
  BOOST_TEST(s.refuses_turns({good, late}, reply));
  BOOST_TEST(s.refuses_turns({late, good}, reply));
  BOOST_TEST(s.refuses_turns({good, good}, reply, ec::malformed));  // two messages announced, one there
  BOOST_TEST(s.refuses_turns({good}, {}, ec::malformed));
  BOOST_TEST(s.refuses_turns({good}, as_bytes("no batch"), ec::malformed));
  auto silent = good;
  silent.messages = 0;
  BOOST_TEST(s.refuses_turns({silent}, reply, ec::malformed));

  const auto first = must(make_message(s.world.draft(s.echo, s.alice.id()), lane_number{1}, {}));
  const auto gap = must(make_message(s.world.draft(s.echo, s.alice.id()), lane_number{3}, first.link));
  const built_message two[] = {first, gap};
  auto both = good;
  both.messages = 2;
  BOOST_TEST(s.refuses_turns({both}, must(make_batch(s.echo.sign, two)).serialised));
  const auto nobody = must(make_message(s.world.draft(s.echo, person::make(s.world.random).id()), lane_number{1}, {}));
  BOOST_TEST(s.refuses_turns({good}, must(make_batch(s.echo.sign, std::span{&nobody, 1})).serialised, ec::unknown_identity));
  // However well somebody else has signed it.
  BOOST_TEST(s.refuses_turns({good}, s.world.batch(s.bob, s.alice.id()).serialised, ec::bad_signature));
  BOOST_TEST(s.commits({good}, reply));
}

BOOST_AUTO_TEST_CASE(the_same_entry_again_is_answered_alike_and_changes_nothing) {
  bot_world s;
  s.say(s.alice, 4);
  const auto reply = s.reply(s.alice);
  auto remembers = turn_of(s.alice.id(), 1, message_at(inbox_position{1}), 1);
  remembers.state = bot_memory{false, {1, 2, 3}};
  remembers.timers = {{"tea", wall_ms{500}, {}}};
  const auto done = s.entry({remembers}, reply);
  const auto fails = s.entry({failed(turn_of(s.alice.id(), 2, message_at(inbox_position{2})))});
  auto last = turn_of(s.alice.id(), 2, message_at(inbox_position{2}));
  last.attempt = 2;
  const auto gives_up = s.entry({set_aside(last)});
  std::vector<bytes> said;
  for (const auto& each : {done, fails, gives_up}) {
    BOOST_TEST(accepts(s.world, each));
    said.push_back(each);
    for (const auto& before : said)  // also when others stand behind it
      BOOST_TEST(repeats(s.world, before));
  }
  // Half of it has happened already: whoever says that does not know where the conversation stands.
  BOOST_TEST(s.refuses_turns({last, turn_of(s.alice.id(), 3, message_at(inbox_position{3}))}));
  BOOST_TEST(s.refuses_turns({turn_of(s.alice.id(), 3, message_at(inbox_position{3})), last}));
}

BOOST_AUTO_TEST_CASE(what_a_bot_remembers_stays_until_a_turn_says_otherwise) {
  bot_world s;
  s.say(s.alice, 5);
  const auto turn = [&](std::optional<bot_memory> state) {
    auto out = s.next(s.alice, message_at(inbox_position{s.talk(s.alice).turn + 1}));
    out.state = std::move(state);
    return out;
  };
  const auto json = to_bytes(as_bytes(R"({"count":2})"));
  BOOST_TEST(s.commits({turn(bot_memory{false, {7, 0, 7}})}));
  BOOST_TEST((s.memory(s.alice) == bytes{7, 0, 7}));
  BOOST_TEST(s.commits({turn(std::nullopt)}));
  BOOST_TEST((s.memory(s.alice) == bytes{7, 0, 7}));
  BOOST_TEST(s.commits({turn(bot_memory{true, json})}));
  BOOST_TEST((find_bot_memory(s.world.txn(), s.echo.id(), s.alice.id()) == bot_memory{true, json}));
  BOOST_TEST(s.memory(s.bob).empty());
  BOOST_TEST(s.commits({failed(turn(std::nullopt))}));
  BOOST_TEST((s.memory(s.alice) == json));
  BOOST_TEST(s.commits({turn(bot_memory{false, {}})}));
  BOOST_TEST(!find_bot_memory(s.world.txn(), s.echo.id(), s.alice.id()).has_value());
  BOOST_TEST(s.refuses_turns({turn(bot_memory{false, bytes(bot_state_bytes_max + 1)})}, {}, ec::malformed));
}

// ---- timers ----------------------------------------------------------------------------------------------------------

struct timer_world : bot_world {
  timer_world() { say(alice, 20); }
  /// A turn that does this to the timers.
  bot_turn sets(std::vector<bot_timer> timers) {
    auto out = next(alice, message_at(inbox_position{value(talk(alice).handled) + 1}));
    out.timers = std::move(timers);
    return out;
  }
  std::vector<std::string> due(std::uint64_t until = 1'000) {
    std::vector<std::string> out;
    for (const auto& each : read_due_timers(world.txn(), echo.id(), std::nullopt, wall_ms{until}, 100))
      out.push_back(each.key.name + "@" + std::to_string(value(each.key.due)) + "+" + std::to_string(each.payload_bytes));
    return out;
  }
};
using names = std::vector<std::string>;

BOOST_AUTO_TEST_CASE(timers_are_set_replaced_taken_away_and_fire_once) {
  timer_world s;
  BOOST_TEST(s.commits({s.sets({{"tea", wall_ms{500}, {1, 2}}, {"nap", wall_ms{300}, {}}, {"bed", wall_ms{900}, {}}})}));
  BOOST_TEST(s.due() == (names{"nap@300+0", "tea@500+2", "bed@900+0"}), boost::test_tools::per_element());
  BOOST_TEST(s.due(300) == (names{"nap@300+0"}), boost::test_tools::per_element());
  BOOST_TEST((find_next_due(s.world.txn(), s.echo.id(), wall_ms{300}) == wall_ms{500}));

  BOOST_TEST(s.commits({s.sets({{"tea", wall_ms{700}, {3}}, {"bed", {}, {}}, {"never set", {}, {}}})}));
  BOOST_TEST(s.due() == (names{"nap@300+0", "tea@700+1"}), boost::test_tools::per_element());

  BOOST_TEST(s.refuses_turns({s.next(s.alice, timer_at("tea", wall_ms{500}))}));  // as it was before
  BOOST_TEST(s.refuses_turns({s.next(s.alice, timer_at("bed", wall_ms{900}))}));
  BOOST_TEST(s.refuses_turns({s.next(s.alice, timer_at("bed", {}))}));
  BOOST_TEST(s.refuses_turns({s.next(s.bob, timer_at("tea", wall_ms{700}))}));    // hers
  BOOST_TEST(s.commits({s.next(s.alice, timer_at("tea", wall_ms{700}))}));
  BOOST_TEST(s.refuses_turns({s.next(s.alice, timer_at("tea", wall_ms{700}))}));
  BOOST_TEST(s.due() == (names{"nap@300+0"}), boost::test_tools::per_element());

  auto sets_itself = s.next(s.alice, timer_at("nap", wall_ms{300}));
  sets_itself.timers = {{"nap", wall_ms{300}, {}}};
  BOOST_TEST(s.commits({sets_itself}));
  BOOST_TEST(s.commits({s.next(s.alice, timer_at("nap", wall_ms{300}))}));
  BOOST_TEST(s.world.txn().count(table::bot_timers::ref) == 0U);
  BOOST_TEST(s.world.txn().count(table::bot_timer_names::ref) == 0U);
}

BOOST_AUTO_TEST_CASE(within_one_entry_a_timer_stands_as_the_turn_before_has_left_it) {
  timer_world s;
  BOOST_TEST(s.commits({s.sets({{"tea", wall_ms{500}, {1}}})}));
  const auto behind = [&](std::vector<bot_timer> timers, bot_cause cause) {
    auto first = s.sets(std::move(timers));
    return std::vector{first, turn_of(s.alice.id(), first.number + 1, std::move(cause))};
  };
  BOOST_TEST(s.refuses_turns(behind({{"tea", {}, {}}}, timer_at("tea", wall_ms{500}))));
  BOOST_TEST(s.refuses_turns(behind({{"tea", {}, {}}}, timer_at("tea", {}))));
  BOOST_TEST(s.refuses_turns(behind({{"tea", wall_ms{600}, {}}}, timer_at("tea", wall_ms{500}))));
  BOOST_TEST(s.commits(behind({{"tea", wall_ms{600}, {}}}, timer_at("tea", wall_ms{600}))));
  BOOST_TEST(s.due().empty());
  BOOST_TEST(s.commits(behind({{"nap", wall_ms{5}, {}}}, timer_at("nap", wall_ms{5}))));
  BOOST_TEST(s.due().empty());
}

// ---- failures --------------------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(what_has_failed_is_tried_again_before_anything_else) {
  bot_world s;
  s.say(s.alice, 2);
  s.say(s.bob);
  const auto first = message_at(inbox_position{1});
  auto turn = failed(s.next(s.alice, first));
  turn.outside = {{"http", {1, 2}}};
  BOOST_TEST(s.commits({turn}));
  BOOST_TEST(s.talk(s.alice).attempts == 1U);
  BOOST_TEST(s.talk(s.alice).turn == 0U);
  BOOST_TEST((s.talk(s.alice).cause == first));
  BOOST_TEST((s.talk(s.alice).outside == turn.outside));  // asked once, and known to the next attempt
  BOOST_TEST(s.row().failures == 1U);
  bot_cause online;
  online.what = bot_cause::kind::online;
  BOOST_TEST(s.refuses_turns({s.next(s.alice, online)}));
  BOOST_TEST(s.refuses_turns({s.next(s.alice, message_at(inbox_position{2}))}));
  BOOST_TEST(s.refuses_turns({turn_of(s.alice.id(), 1, first)}));  // a second first attempt
  BOOST_TEST(s.commits({s.next(s.bob, message_at(inbox_position{3}))}));  // nobody else waits for her
  BOOST_TEST(s.commits({failed(s.next(s.alice, first))}));
  BOOST_TEST(s.talk(s.alice).attempts == 2U);
  BOOST_TEST(s.commits({s.next(s.alice, first)}));
  BOOST_TEST(s.talk(s.alice).attempts == 0U);
  BOOST_TEST(s.talk(s.alice).outside.empty());
  BOOST_TEST(s.commits({s.next(s.alice, message_at(inbox_position{2}))}));
}

BOOST_AUTO_TEST_CASE(what_is_given_up_becomes_a_dead_letter_and_the_conversation_goes_on) {
  bot_world s;
  s.say(s.alice, 2);
  const auto cause = message_at(inbox_position{1});
  BOOST_TEST(s.commits({failed(s.next(s.alice, cause))}));
  auto last = set_aside(s.next(s.alice, cause));
  last.outside = {{"clock", {9}}};
  const auto answer = s.world.apply(s.entry({last}));
  BOOST_TEST(answer.all_good());
  const auto letters = read_dead_letters(s.world.txn(), s.echo.id(), 0, 10);
  BOOST_REQUIRE_EQUAL(letters.size(), 1U);
  BOOST_TEST(letters[0].number == 1U);
  BOOST_TEST((letters[0].row == dead_letter_row{s.alice.id(), answer.index, s.world.now, 2, cause, {}, "it threw",
                                                "handler.cpp:7\nbot.cpp:12", last.outside}));
  BOOST_TEST(s.row().dead_letters == 1U);
  BOOST_TEST(s.row().failures == 2U);
  BOOST_TEST(s.row().turns == 0U);
  BOOST_TEST((s.talk(s.alice).status == conversation_status::running));
  BOOST_TEST(s.queue(s.alice) == (std::vector<std::uint64_t>{2}), boost::test_tools::per_element());
  BOOST_TEST(s.commits({s.next(s.alice, message_at(inbox_position{2}))}));
}

BOOST_AUTO_TEST_CASE(a_conversation_that_stopped_at_a_dead_letter_goes_on_when_that_is_done_after_all) {
  bot_world s;
  s.say(s.alice, 3);
  const auto first = message_at(inbox_position{1}), second = message_at(inbox_position{2});
  const auto letter = s.bury(s.alice, inbox_position{1}, true);
  BOOST_TEST((s.talk(s.alice).status == conversation_status::stopped));
  BOOST_TEST(s.talk(s.alice).letter == letter);
  BOOST_TEST(s.refuses_turns({s.next(s.alice, second)}));
  BOOST_TEST(s.refuses_turns({s.next(s.alice, again(first, letter))}));  // nobody has asked for it

  BOOST_TEST((s.tell_bot(order::retry, letter) == ec::ok));
  BOOST_TEST(read_letter_retries(s.world.txn(), s.echo.id(), 10).size() == 1U);
  BOOST_TEST(s.refuses_turns({s.next(s.alice, second)}));
  BOOST_TEST(s.refuses_turns({s.next(s.alice, again(second, letter))}));  // not what the letter says
  BOOST_TEST(s.refuses_turns({s.next(s.bob, again(first, letter))}));
  BOOST_TEST(s.commits({failed(s.next(s.alice, again(first, letter)))}));
  // Given up again: the same letter, which waits for another order.
  BOOST_TEST(s.commits({set_aside(s.next(s.alice, again(first, letter)), true)}));
  BOOST_TEST(s.row().letters == letter);
  BOOST_TEST(s.row().dead_letters == 1U);
  BOOST_TEST(find_dead_letter(s.world.txn(), s.echo.id(), letter)->attempts == 3U);
  BOOST_TEST(read_letter_retries(s.world.txn(), s.echo.id(), 10).empty());
  BOOST_TEST(s.refuses_turns({s.next(s.alice, again(first, letter))}));

  BOOST_TEST((s.tell_bot(order::retry, letter) == ec::ok));
  const auto reply = s.reply(s.alice);
  const auto after = s.next(s.alice, again(first, letter), 1);
  // What waited behind it may stand in the same entry.
  BOOST_TEST(s.commits({after, turn_of(s.alice.id(), after.number + 1, second)}, reply));
  BOOST_TEST((s.talk(s.alice).status == conversation_status::running));
  BOOST_TEST(s.talk(s.alice).letter == 0U);
  BOOST_TEST(s.row().dead_letters == 0U);
  BOOST_TEST(!find_dead_letter(s.world.txn(), s.echo.id(), letter).has_value());
  BOOST_TEST(s.queue(s.alice) == (std::vector<std::uint64_t>{3}), boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(another_dead_letter_that_is_tried_meanwhile_does_not_move_where_a_conversation_stands) {
  bot_world s;
  s.say(s.alice, 3);
  const auto first = s.bury(s.alice, inbox_position{1}), second = s.bury(s.alice, inbox_position{2}, true);
  BOOST_TEST((s.tell_bot(order::retry, first) == ec::ok));
  const auto cause = again(message_at(inbox_position{1}), first);
  BOOST_TEST(s.commits({set_aside(s.next(s.alice, cause), true)}));
  BOOST_TEST(s.talk(s.alice).letter == second);
  BOOST_TEST((s.tell_bot(order::retry, first) == ec::ok));
  BOOST_TEST(s.commits({s.next(s.alice, cause)}));
  BOOST_TEST((s.talk(s.alice).status == conversation_status::stopped));
  BOOST_TEST(s.refuses_turns({s.next(s.alice, message_at(inbox_position{3}))}));
  BOOST_TEST((s.tell_bot(order::drop, second) == ec::ok));
  BOOST_TEST(s.commits({s.next(s.alice, message_at(inbox_position{3}))}));
}

BOOST_AUTO_TEST_CASE(a_dropped_letter_is_forgotten_also_while_it_is_tried_again) {
  bot_world s;
  s.say(s.alice, 2);
  const auto letter = s.bury(s.alice, inbox_position{1}, true);
  const auto cause = again(message_at(inbox_position{1}), letter);
  BOOST_TEST((s.tell_bot(order::retry, letter) == ec::ok));
  BOOST_TEST(s.commits({failed(s.next(s.alice, cause))}));
  BOOST_TEST((s.tell_bot(order::drop, letter) == ec::ok));
  BOOST_TEST(s.row().dead_letters == 0U);
  BOOST_TEST(s.refuses_turns({s.next(s.alice, cause)}));
  BOOST_TEST(s.talk(s.alice).attempts == 0U);
  BOOST_TEST(s.commits({s.next(s.alice, message_at(inbox_position{2}))}));
  BOOST_TEST(refuses(s.world, bot_ordered_entry({s.echo.id(), order::drop, letter, {}}), ec::not_found));
  BOOST_TEST(refuses(s.world, bot_ordered_entry({s.echo.id(), order::retry, letter, {}}), ec::not_found));
}

// Stored data: logs below level 5.
BOOST_AUTO_TEST_CASE(of_the_dead_letters_at_which_nobody_waits_the_oldest_go) {
  bot_world s;
  s.say(s.bob);
  const auto his = s.bury(s.bob, inbox_position{1}, true);  // he waits
  const auto bury_hers = [&](std::size_t count) {
    s.say(s.alice, count);
    std::vector<bot_turn> turns;
    for (const auto position : s.queue(s.alice))
      turns.push_back(set_aside(turn_of(s.alice.id(), s.talk(s.alice).turn + turns.size() + 1, message_at(inbox_position{position}))));
    BOOST_REQUIRE(s.commits(turns));
  };
  bury_hers(600);
  bury_hers(dead_letters_at_rest_max - 600);
  const auto letters = [&] { return read_dead_letters(s.world.txn(), s.echo.id(), 0, 10'000); };
  BOOST_TEST(letters().size() == dead_letters_at_rest_max + 1);
  bury_hers(200);
  BOOST_TEST(letters().size() == dead_letters_at_rest_max + 1);
  BOOST_TEST(s.row().dead_letters == dead_letters_at_rest_max + 1);
  BOOST_TEST(read_charter(s.world.txn(), s.echo.id()).letters_dropped == 200U);
  BOOST_TEST(letters()[0].number == his);
  const auto oldest = letters()[1].number;
  BOOST_TEST(oldest == his + 201);
  BOOST_TEST((s.tell_bot(order::retry, oldest) == ec::ok));  // now it does not go by itself
  bury_hers(2);
  BOOST_TEST(letters()[1].number == oldest);
  BOOST_TEST(letters()[2].number == oldest + 2);
}

BOOST_AUTO_TEST_CASE(a_timer_that_was_given_up_keeps_its_payload) {
  timer_world s;
  BOOST_TEST(s.commits({s.sets({{"tea", wall_ms{500}, {4, 2}}})}));
  BOOST_TEST(s.commits({set_aside(s.next(s.alice, timer_at("tea", wall_ms{500})))}));
  BOOST_TEST(s.due().empty());
  BOOST_TEST((find_dead_letter(s.world.txn(), s.echo.id(), 1)->payload == bytes{4, 2}));
  for (int round = 0; round < 2; ++round) {
    BOOST_TEST((s.tell_bot(order::retry, 1) == ec::ok));
    BOOST_TEST(s.commits({set_aside(s.next(s.alice, again(timer_at("tea", wall_ms{500}), 1)))}));
    BOOST_TEST((find_dead_letter(s.world.txn(), s.echo.id(), 1)->payload == bytes{4, 2}));
  }
  BOOST_TEST((s.tell_bot(order::retry, 1) == ec::ok));
  BOOST_TEST(s.commits({s.next(s.alice, again(timer_at("tea", wall_ms{500}), 1))}));
}

// ---- orders ----------------------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_turn_that_had_begun_before_a_pause_counts) {
  bot_world s;
  s.say(s.alice, 3);
  const auto first = failed(s.next(s.alice, message_at(inbox_position{1})));
  BOOST_TEST((s.tell_bot(order::pause, 0, s.alice.id()) == ec::ok));
  BOOST_TEST(s.commits({first}));
  BOOST_TEST((s.tell_bot(order::pause) == ec::ok));
  BOOST_TEST(s.commits({s.next(s.alice, message_at(inbox_position{1}))}));
  BOOST_TEST((s.talk(s.alice).status == conversation_status::paused));
  BOOST_TEST(s.row().paused);
}

BOOST_AUTO_TEST_CASE(a_pause_does_not_lead_past_a_dead_letter) {
  bot_world s;
  s.say(s.alice, 4);
  const auto stands_at = [&](std::uint64_t letter) {
    return s.talk(s.alice).status == conversation_status::stopped && s.talk(s.alice).letter == letter &&
           s.refuses_turns({s.next(s.alice, message_at(inbox_position{value(s.talk(s.alice).handled) + 1}))});
  };
  // The turn at work is given up during the pause.
  BOOST_TEST((s.tell_bot(order::pause, 0, s.alice.id()) == ec::ok));
  const auto first = s.bury(s.alice, inbox_position{1}, true);
  BOOST_TEST((s.talk(s.alice).status == conversation_status::paused));
  BOOST_TEST((s.tell_bot(order::resume, 0, s.alice.id()) == ec::ok));
  BOOST_TEST(stands_at(first));
  // It stood there before.
  BOOST_TEST((s.tell_bot(order::pause, 0, s.alice.id()) == ec::ok));
  BOOST_TEST((s.tell_bot(order::resume, 0, s.alice.id()) == ec::ok));
  BOOST_TEST(stands_at(first));
  // Dropped during the pause: nothing is left to stand at.
  BOOST_TEST((s.tell_bot(order::pause, 0, s.alice.id()) == ec::ok));
  BOOST_TEST((s.tell_bot(order::drop, first) == ec::ok));
  BOOST_TEST((s.talk(s.alice).status == conversation_status::paused));
  BOOST_TEST((s.tell_bot(order::resume, 0, s.alice.id()) == ec::ok));
  BOOST_TEST(s.commits({s.next(s.alice, message_at(inbox_position{2}))}));
}

BOOST_AUTO_TEST_CASE(in_an_older_log_a_paused_conversation_refuses_also_what_had_begun) {
  bot_world s{1, 0};
  BOOST_TEST(s.world.txn().count(table::bot_charters::ref) == 0U);  // so its rows are those of then
  s.say(s.alice);
  s.say(s.bob);
  const auto hers = s.next(s.alice, message_at(inbox_position{1})), his = s.next(s.bob, message_at(inbox_position{2}));
  BOOST_TEST((s.tell_bot(order::pause, 0, s.alice.id()) == ec::ok));
  for (const auto& each : {hers, failed(hers), set_aside(hers)})
    BOOST_TEST(s.refuses_turns({each}));
  BOOST_TEST(s.refuses_turns({his, hers}));
  BOOST_TEST(s.commits({his}));
  BOOST_TEST((s.tell_bot(order::resume, 0, s.alice.id()) == ec::ok));
  BOOST_TEST(s.commits({hers}));
}

BOOST_AUTO_TEST_CASE(in_an_older_log_a_paused_bot_refuses_all_turns) {
  bot_world s{1, 0};
  s.say(s.alice);
  const auto turn = s.next(s.alice, message_at(inbox_position{1}));
  BOOST_TEST((s.tell_bot(order::pause) == ec::ok));
  BOOST_TEST(s.row().paused);
  BOOST_TEST(s.refuses_turns({turn}));
  s.say(s.bob);
  BOOST_TEST(s.queue(s.bob).size() == 1U);
  BOOST_TEST((s.tell_bot(order::resume) == ec::ok));
  BOOST_TEST(s.commits({turn, s.next(s.bob, message_at(inbox_position{2}))}));
}

BOOST_AUTO_TEST_CASE(a_conversation_that_is_resumed_goes_on_behind_its_dead_letter) {
  bot_world s;
  s.say(s.alice, 2);
  const auto letter = s.bury(s.alice, inbox_position{1}, true);
  BOOST_TEST((s.tell_bot(order::resume, 0, s.alice.id()) == ec::ok));
  BOOST_TEST(s.commits({s.next(s.alice, message_at(inbox_position{2}))}));
  BOOST_TEST(find_dead_letter(s.world.txn(), s.echo.id(), letter).has_value());
}

BOOST_AUTO_TEST_CASE(an_order_about_what_is_not_there_is_refused) {
  bot_world s;
  const auto stranger = person::make(s.world.random).id();
  BOOST_TEST(refuses(s.world, bot_ordered_entry({stranger, order::pause, 0, {}}), ec::not_found));
  BOOST_TEST(refuses(s.world, bot_ordered_entry({s.echo.id(), order::pause, 0, stranger}), ec::not_found));
  BOOST_TEST(refuses(s.world, bot_ordered_entry({s.echo.id(), order::resume, 0, stranger}), ec::not_found));
  BOOST_TEST(refuses(s.world, bot_ordered_entry({s.echo.id(), order::retry, 1, {}}), ec::not_found));
  BOOST_TEST(refuses(s.world, bot_ordered_entry({s.echo.id(), order::release, 1, {}}), ec::not_found));
}

// ---- queues ----------------------------------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(what_a_bot_writes_to_another_bot_waits_there_as_from_anybody) {
  bot_world s;
  auto other = person::make(s.world.random);
  BOOST_REQUIRE(accepts(s.world, bot_deployed_entry(deployment_of(other.version, "other"))));
  s.say(s.alice);
  const auto forwarded = s.world.batch(s.echo, other.id(), 2).serialised;
  BOOST_TEST(s.commits({s.next(s.alice, message_at(inbox_position{1}), 2)}, forwarded));
  BOOST_TEST((read_users_waiting(s.world.txn(), other.id(), {}, 10) == std::vector{s.echo.id()}));
  const auto waiting = read_bot_queue(s.world.txn(), other.id(), s.echo.id(), {}, 10);
  BOOST_REQUIRE_EQUAL(waiting.size(), 2U);
  BOOST_TEST((waiting[1].index == s.world.index()));
  BOOST_TEST(waiting[1].leaf == 1U);
}

BOOST_AUTO_TEST_CASE(each_user_has_a_queue_and_only_what_was_accepted_is_in_it) {
  bot_world s;
  auto carol = s.world.join();
  std::vector<message_draft> drafts;
  for (const auto& to : {s.echo.id(), s.bob.id(), s.echo.id(), s.bob.id(), s.echo.id()})
    drafts.push_back(s.world.draft(s.alice, to));
  const auto batch = batch_entry(must(make_batch(s.alice.sign, drafts, s.alice.tails)).serialised);
  s.say(s.bob, 2);
  BOOST_REQUIRE(s.world.apply(batch).all_good());
  BOOST_REQUIRE(s.world.apply(batch).all_good());  // sent again: nothing more waits
  s.say(carol);
  BOOST_TEST(s.queue(s.bob) == (std::vector<std::uint64_t>{1, 2}), boost::test_tools::per_element());
  BOOST_TEST(s.queue(s.alice) == (std::vector<std::uint64_t>{3, 4, 5}), boost::test_tools::per_element());
  const auto waiting = read_bot_queue(s.world.txn(), s.echo.id(), s.alice.id(), inbox_position{3}, 10);
  BOOST_REQUIRE_EQUAL(waiting.size(), 2U);
  BOOST_TEST(waiting[0].leaf == 2U);
  BOOST_TEST(waiting[1].leaf == 4U);
  auto users = read_users_waiting(s.world.txn(), s.echo.id(), {}, 2);
  const auto rest = read_users_waiting(s.world.txn(), s.echo.id(), users.back(), 2);
  users.insert(users.end(), rest.begin(), rest.end());
  std::vector<permalink> everybody{s.alice.id(), s.bob.id(), carol.id()};
  std::sort(everybody.begin(), everybody.end());
  BOOST_TEST((users == everybody));
}

// ---- everything at once, against a slow and obvious model ------------------------------------------------------------

/// Where a bot and its conversations stand.
struct model {
  struct dead_letter {
    std::size_t user = 0;
    bot_cause cause;
    std::uint32_t attempts = 0;
    bytes payload;
    bool wanted = false;  ///< tried again
  };
  struct conversation {
    std::uint64_t turn = 0;
    std::uint32_t attempts = 0;
    bot_cause trying;
    std::deque<std::uint64_t> waiting;
    std::map<std::string, bot_timer> timers;
    bytes memory;
    conversation_status status = conversation_status::running;
    std::uint64_t stands_at = 0;  ///< a dead letter
    std::uint64_t got = 0;        ///< messages

    void go_on() {
      status = conversation_status::running;
      stands_at = 0;
    }
    void go_on_behind(std::uint64_t letter) {
      if (stands_at == letter && status == conversation_status::paused)
        stands_at = 0;
      else if (stands_at == letter)
        go_on();
    }
  };
  std::vector<conversation> talks;  ///< one a user
  std::map<std::uint64_t, dead_letter> letters;
  std::uint64_t newest_letter = 0, turns = 0, failures = 0;
  bool paused = false;
  bool older_log = false;

  bool waits(std::size_t user, const bot_cause& cause) const {
    const auto& talk = talks[user];
    if (cause.letter != 0) {
      const auto found = letters.find(cause.letter);
      return found != letters.end() && found->second.user == user && found->second.wanted &&
             again(found->second.cause, cause.letter) == cause;
    }
    if (cause.what == bot_cause::kind::message)
      return !talk.waiting.empty() && talk.waiting.front() == value(cause.position);
    if (cause.what == bot_cause::kind::timer)
      return talk.timers.contains(cause.timer.stored()) && talk.timers.at(cause.timer.stored()).due == cause.due;
    return older_log;  // nobody comes or goes here
  }
  bool may_run(std::size_t user, const bot_cause& cause) const {
    if (older_log && (paused || talks[user].status == conversation_status::paused))
      return false;
    return talks[user].stands_at == 0 || cause.letter != 0;
  }
  bool has_happened(std::size_t user, const bot_turn& turn) const {
    const auto& talk = talks[user];
    return turn.number <= talk.turn ||
           (turn.what == bot_turn::outcome::failed && turn.number == talk.turn + 1 && turn.attempt <= talk.attempts);
  }
  /// False: it does not count.
  bool take(std::size_t user, const bot_turn& turn) {
    auto& talk = talks[user];
    const auto& cause = turn.cause;
    if (!may_run(user, cause) || !waits(user, cause) || turn.number != talk.turn + 1 || turn.attempt != talk.attempts + 1 ||
        (talk.attempts > 0 && cause != talk.trying))
      return false;
    if (turn.what == bot_turn::outcome::failed) {
      ++failures;
      ++talk.attempts;
      talk.trying = cause;
      return true;
    }
    dead_letter gone{user, cause, turn.attempt, {}, false};
    if (cause.letter != 0) {
      gone.payload = letters[cause.letter].payload;
      gone.attempts += letters[cause.letter].attempts;
      letters.erase(cause.letter);
    } else if (cause.what == bot_cause::kind::message) {
      talk.waiting.pop_front();
    } else if (cause.what == bot_cause::kind::timer) {
      gone.payload = talk.timers[cause.timer.stored()].payload;
      talk.timers.erase(cause.timer.stored());
    }
    ++talk.turn;
    talk.attempts = 0;
    if (turn.what == bot_turn::outcome::set_aside)
      bury(std::move(gone), turn.pause);
    else
      finish(talk, turn);
    return true;
  }
  void bury(dead_letter gone, bool pause) {
    auto& talk = talks[gone.user];
    ++failures;
    const auto number = gone.cause.letter != 0 ? gone.cause.letter : ++newest_letter;
    gone.cause.letter = 0;
    letters[number] = std::move(gone);
    if (pause && talk.stands_at == 0) {
      talk.stands_at = number;
      if (talk.status == conversation_status::running)
        talk.status = conversation_status::stopped;
    }
  }
  void finish(conversation& talk, const bot_turn& turn) {
    ++turns;
    talk.got += turn.messages;
    if (turn.state)
      talk.memory = turn.state->data;
    for (const auto& timer : turn.timers) {
      talk.timers.erase(timer.name.stored());
      if (timer.due != wall_ms{})
        talk.timers[timer.name.stored()] = timer;
    }
    if (turn.cause.letter != 0)
      talk.go_on_behind(turn.cause.letter);
  }

  ec obey(order what, std::uint64_t number, std::optional<std::size_t> user) {
    if ((what == order::pause || what == order::resume) && !user) {
      paused = what == order::pause;
      return ec::ok;
    }
    if (what == order::pause || what == order::resume) {
      auto& talk = talks[*user];
      const bool stood = talk.stands_at != 0 && !older_log;
      const bool was_paused = talk.status == conversation_status::paused;
      if (!stood)
        talk.go_on();
      if (what == order::pause)
        talk.status = conversation_status::paused;
      else if (stood && was_paused)
        talk.status = conversation_status::stopped;
      else
        talk.go_on();
      return ec::ok;
    }
    const auto found = letters.find(number);
    if (found == letters.end())
      return ec::not_found;
    if (what == order::retry) {
      found->second.wanted = true;
      return ec::ok;
    }
    auto& talk = talks[found->second.user];
    talk.go_on_behind(number);
    if (talk.attempts > 0 && talk.trying.letter == number)
      talk.attempts = 0;
    letters.erase(found);
    return ec::ok;
  }
};

/// One run: random entries, good ones and bad ones, and after each the tables are what the model says.
class random_run {
public:
  random_run(std::uint64_t seed, std::uint16_t rules) : world_{seed, rules} {
    model_.older_log = rules == 0;
    people_.push_back(std::move(world_.alice));
    people_.push_back(std::move(world_.bob));
    people_.push_back(world_.world.join());
    model_.talks.resize(people_.size());
  }
  void step() {
    const auto dice = pick(100);
    if (dice < 25)
      write_to_it();
    else if (dice < 75)
      commit_something();
    else if (dice < 82 && !last_.empty())
      expect(last_, judge(last_turns_, last_epoch_, true));
    else if (dice < 95)
      order_something();
    else
      world_.start();
    compare();
  }
  std::size_t counted = 0, refused = 0, repeated = 0;

private:
  std::size_t pick(std::size_t below) { return world_.world.random.below(below); }
  bool chance(std::size_t percent) { return pick(100) < percent; }
  std::size_t user_of(const bot_turn& turn) const {
    std::size_t out = 0;
    while (people_[out].id() != turn.user)
      ++out;
    return out;
  }

  void write_to_it() {
    const auto user = pick(people_.size()), count = 1 + pick(3);
    for (auto last = value(world_.say(people_[user], count)), at = last - count + 1; at <= last; ++at)
      model_.talks[user].waiting.push_back(at);
  }

  /// Something that waits there, if anything does.
  bot_cause find_cause(const model& at, std::size_t user) {
    const auto& talk = at.talks[user];
    if (talk.attempts > 0 && !chance(5))
      return talk.trying;
    std::vector<bot_cause> all(1);
    all[0].what = bot_cause::kind::online;
    if (!talk.waiting.empty())
      all.insert(all.end(), 4, message_at(inbox_position{talk.waiting.front()}));
    for (const auto& [name, timer] : talk.timers)
      all.push_back(timer_at(name, timer.due));
    for (const auto& [number, letter] : at.letters)
      if (letter.user == user)
        all.push_back(again(letter.cause, number));
    return all[pick(all.size())];
  }
  bot_turn find_turn(const model& at) {
    const auto user = pick(people_.size());
    auto out = turn_of(people_[user].id(), at.talks[user].turn + 1, find_cause(at, user));
    out.attempt = at.talks[user].attempts + 1;
    if (chance(15))
      return failed(out);
    if (chance(15))
      return set_aside(out, chance(50));
    out.messages = static_cast<std::uint32_t>(pick(3));
    if (chance(30))
      out.state = bot_memory{false, bytes(pick(3), static_cast<std::uint8_t>(pick(256)))};
    for (auto left = pick(3); left > 0; --left)
      out.timers.push_back({std::string(1, static_cast<char>('a' + pick(3))), wall_ms{100 * pick(4)}, bytes(pick(3), 1)});
    return out;
  }
  void spoil(bot_turn& turn) {
    switch (pick(5)) {
      case 0: ++turn.number; break;
      case 1: turn.number -= turn.number > 1; break;
      case 2: ++turn.attempt; break;
      case 3: turn.cause = message_at(inbox_position{value(turn.cause.position) + 1}); break;
      default: turn.user = people_[pick(people_.size())].id();
    }
  }

  void commit_something() {
    auto ahead = model_;
    std::vector<bot_turn> turns;
    for (auto left = 1 + pick(4); left > 0; --left) {
      turns.push_back(find_turn(ahead));
      ahead.take(user_of(turns.back()), turns.back());
    }
    if (chance(20))
      spoil(turns[pick(turns.size())]);
    std::vector<message_draft> drafts;
    std::vector<std::pair<permalink, lane_tail>> tails;
    for (const auto& person : people_) {
      const auto stands = read_lane(world_.world.txn(), {world_.echo.device(), person.id()});
      tails.emplace_back(person.id(), lane_tail{stands.n, stands.link});
    }
    for (const auto& turn : turns)
      drafts.insert(drafts.end(), turn.messages, world_.world.draft(world_.echo, turn.user));
    const auto batch = drafts.empty() ? bytes{} : must(make_batch(world_.echo.sign, drafts, tails)).serialised;
    const auto epoch = chance(5) ? world_.epoch - 1 : world_.epoch;
    auto entry = bot_committed_entry(world_.echo.id(), epoch, turns, batch);
    const auto verdict = judge(turns, epoch, batch.empty());
    expect(entry, verdict);
    if (verdict.counts) {
      last_ = std::move(entry);
      last_turns_ = std::move(turns);
      last_epoch_ = epoch;
    }
  }

  struct expected {
    ec code = ec::ok;
    bool counts = false;
  };
  /// What must come of them; if they count, the model has moved on. `nothing_new`: they hold no message that does not stand.
  expected judge(const std::vector<bot_turn>& turns, std::uint64_t epoch, bool nothing_new) {
    if (epoch != world_.epoch)
      return {ec::taken_over};
    if (std::all_of(turns.begin(), turns.end(), [&](const auto& turn) { return model_.has_happened(user_of(turn), turn); }))
      return {nothing_new ? ec::ok : ec::version_conflict};
    auto after = model_;
    for (const auto& turn : turns)
      if (!after.take(user_of(turn), turn))
        return {ec::version_conflict};
    model_ = std::move(after);
    return {ec::ok, true};
  }
  void expect(const bytes& entry, const expected& verdict) {
    const auto said = tell(world_.world, entry);
    BOOST_TEST_REQUIRE((said.code == verdict.code), name(said.code) << ", expected " << name(verdict.code));
    BOOST_TEST_REQUIRE(said.changed == verdict.counts);
    ++(verdict.counts ? counted : verdict.code == ec::ok ? repeated : refused);
  }

  void order_something() {
    const auto what = std::array{order::pause, order::resume, order::resume, order::retry, order::retry, order::drop}[pick(6)];
    const auto number = 1 + pick(model_.newest_letter + 1);
    const auto user = chance(70) ? std::optional{pick(people_.size())} : std::nullopt;
    const auto said = world_.tell_bot(what, number, user ? people_[*user].id() : permalink{});
    BOOST_TEST_REQUIRE((said == model_.obey(what, number, user)));
  }

  void compare() {
    const auto& txn = world_.world.txn();
    const auto bot = world_.row();
    BOOST_TEST_REQUIRE(bot.turns == model_.turns);
    BOOST_TEST_REQUIRE(bot.failures == model_.failures);
    BOOST_TEST_REQUIRE(bot.paused == model_.paused);
    BOOST_TEST_REQUIRE(bot.letters == model_.newest_letter);
    BOOST_TEST_REQUIRE(bot.dead_letters == model_.letters.size());
    std::size_t resting = 0;
    const auto letters = read_dead_letters(txn, world_.echo.id(), 0, 1'000'000);
    BOOST_TEST_REQUIRE(letters.size() == model_.letters.size());
    for (const auto& [number, row] : letters) {
      const auto& expected = model_.letters.at(number);
      BOOST_TEST_REQUIRE((row.user == people_[expected.user].id() && row.cause == expected.cause && row.payload == expected.payload));
      BOOST_TEST_REQUIRE(row.attempts == expected.attempts);
      BOOST_TEST_REQUIRE(get<table::letter_retries>(txn, {world_.echo.id(), number}).has_value() == expected.wanted);
      const bool rests = !model_.older_log && !expected.wanted && model_.talks[expected.user].stands_at != number;
      BOOST_TEST_REQUIRE(get<table::resting_letters>(txn, {world_.echo.id(), number}).has_value() == rests);
      resting += rests;
    }
    BOOST_TEST_REQUIRE(read_charter(txn, world_.echo.id()).resting_letters == resting);
    BOOST_TEST_REQUIRE(txn.count(table::resting_letters::ref) == resting);
    std::size_t timers = 0;
    for (std::size_t user = 0; user < people_.size(); ++user) {
      const auto& expected = model_.talks[user];
      const auto stands = world_.talk(people_[user]);
      BOOST_TEST_REQUIRE(stands.turn == expected.turn);
      BOOST_TEST_REQUIRE(stands.attempts == expected.attempts);
      BOOST_TEST_REQUIRE((stands.status == expected.status && stands.letter == expected.stands_at));
      BOOST_TEST_REQUIRE(world_.queue(people_[user]) == std::vector(expected.waiting.begin(), expected.waiting.end()),
                         boost::test_tools::per_element());
      BOOST_TEST_REQUIRE((world_.memory(people_[user]) == expected.memory));
      BOOST_TEST_REQUIRE(value(read_inbox_head(txn, people_[user].id())) == expected.got);
      for (const auto& [name, timer] : expected.timers) {
        const auto found = get<table::bot_timers>(txn, {world_.echo.id(), timer.due, people_[user].id(), name});
        BOOST_TEST_REQUIRE((found && to_bytes(found->raw) == timer.payload));
      }
      timers += expected.timers.size();
    }
    BOOST_TEST_REQUIRE(txn.count(table::bot_timers::ref) == timers);
    BOOST_TEST_REQUIRE(txn.count(table::bot_timer_names::ref) == timers);
  }

  bot_world world_;
  std::vector<person> people_;
  model model_;
  bytes last_;  ///< the newest entry that counted
  std::vector<bot_turn> last_turns_;
  std::uint64_t last_epoch_ = 0;
};

BOOST_AUTO_TEST_CASE(whatever_is_proposed_the_tables_are_what_a_simple_model_says) {
  std::size_t counted = 0, refused = 0, repeated = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    random_run run{seed, static_cast<std::uint16_t>(seed % (bot_rules_newest + 1))};
    for (int step = 0; step < 250; ++step) {
      BOOST_TEST_CONTEXT("seed " << seed << ", step " << step)
      run.step();
    }
    counted += run.counted;
    refused += run.refused;
    repeated += run.repeated;
  }
  BOOST_TEST(counted > 500U);
  BOOST_TEST(refused > 200U);
  BOOST_TEST(repeated > 50U);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace
} // namespace signet::storage
