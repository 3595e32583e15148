// What goes when, what stays, and what `signet verify` makes of it.
#include "actors/clock/sure_clock.hpp"
#include "messages/util/typed_values.hpp"
#include "storage/lmdb/packing.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/retention/steps.hpp"
#include "storage/verification/verify.hpp"
#include "storage/views/quota.hpp"
#include "tests/support/living_keys.hpp"
#include "tests/support/retention_fixture.hpp"
#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace signet::storage;

using testing::retention_fixture;

BOOST_FIXTURE_TEST_SUITE(letting_go, retention_fixture)

BOOST_AUTO_TEST_CASE(raising_the_level_releases_the_quota_of_messages_that_were_deleted_before) {
  const auto waiting = [&] { return read_person(txn(), bob.id()).waiting_bytes; };
  const auto single = send(), pair = send(2);
  const auto kept_bytes = load_batch(txn(), pair).batch.size_of(1);
  BOOST_TEST(erase_as(alice, single) == "ok");
  BOOST_TEST(erase_as(alice, pair) == "ok");
  wait(1);
  BOOST_TEST(inbox() == "--m");
  BOOST_TEST(waiting() > kept_bytes);
  apply(level_raised_entry(3));
  BOOST_TEST(waiting() == kept_bytes);
  BOOST_TEST(erase_as(alice, pair, 1) == "ok");
  wait(1);
  BOOST_TEST(waiting() == 0U);
  BOOST_TEST(verified() == "clean");
}

BOOST_AUTO_TEST_CASE(a_life_begins_with_the_acknowledgement_and_unread_ones_have_their_own) {
  send(3);
  BOOST_TEST(wait(100) == 0);
  rule({.read = 60, .unread = 1'000});
  acknowledge(bob.device(), 1);
  wait(59);
  BOOST_TEST(inbox() == "mmm");
  wait(1);
  BOOST_TEST(inbox() == "-mm");
  wait(830);
  acknowledge(bob.device(), 2);
  wait(20);
  BOOST_TEST(inbox() == "-m-");
  wait(40);
  BOOST_TEST(inbox() == "---");
  wait(2'000);
  BOOST_TEST(wait(2'000) == 0);
  BOOST_TEST(verified() == "clean");
}

BOOST_AUTO_TEST_CASE(every_device_is_waited_for) {
  const auto second = signing_key::generate(random);
  bob = testing::person::make(random);
  identity_draft two;
  two.keys = {{key_purpose::update, &bob.update}, {key_purpose::sign, &bob.sign}, {key_purpose::sign, &second}};
  bob.version = testing::must(make_first_identity(two));
  apply(bob.entry());
  rule({.read = 1});
  send(3);
  acknowledge(bob.device(), 3);
  wait(100);
  BOOST_TEST(inbox() == "mmm");
  acknowledge(second.public_half(), 2);
  wait(2);
  BOOST_TEST(inbox() == "--m");
}

BOOST_AUTO_TEST_CASE(who_may_erase_a_message) {
  const auto said = batch(alice, bob.id(), 3);
  const auto at = apply(batch_entry(said.serialised)).index;
  acknowledge(bob.device(), 1);
  BOOST_TEST(erase_as(join(), at, 2) == "not_found");
  BOOST_TEST(erase_as(alice, at, 0) == "acknowledged");
  BOOST_TEST(erase_as(alice, at, 1) == "ok");
  BOOST_TEST(inbox() == "m-m");
  BOOST_TEST(erase_as(bob, at, 0) == "ok");
  const auto again = apply(batch_entry(said.serialised));
  BOOST_TEST(name(again.outcomes[1].code) == "duplicate");
  BOOST_TEST(load_batch(txn(), again.index).batch.is_gone(1));
  BOOST_TEST(inbox() == "--m");
  BOOST_TEST(verified() == "clean");
}

BOOST_AUTO_TEST_CASE(a_person_goes_in_bounded_steps_and_leaves_no_key) {
  for (int i = 0; i < 100; ++i)
    send();
  commit();
  BOOST_TEST(want({.what = kind::person, .node = "a", .who = alice.id()}) == "ok");
  BOOST_TEST(is_signed_by_erased(txn(), load_batch(txn(), log_index{50}).batch));
  BOOST_TEST(wait(0, small_step_budget) >= 25);
  BOOST_TEST(inbox() == std::string(100, '-'));
  apply(alice.entry());
  BOOST_TEST(read_identity_chain(txn(), alice.id()).versions.empty());
  commit();
  env->destroy_ended_keys(txn());
  BOOST_TEST(verified() == "clean");
  BOOST_TEST(testing::count_stray_keys(directory()) == 0);
}

BOOST_AUTO_TEST_CASE(verify_finds_contents_that_somebody_took_away) {
  const auto at = send(2);
  erase_as(alice, at, 0);
  redacted_parts more{{1}};
  const auto record = read_past(txn(), at);
  replace(at, *redact_entry(record.raw.view(), record.entry.left->hash, index(), more));
  BOOST_TEST(verified() == "the record lacks contents that no entry has deleted");
}

BOOST_AUTO_TEST_CASE(verify_finds_contents_that_somebody_put_back) {
  const auto whole = read_past(txn(), send());
  erase_as(alice, whole.index);
  replace(whole.index, whole.raw.view());
  BOOST_TEST(verified() == "the record contains contents that entry 6 has deleted");
}

BOOST_AUTO_TEST_CASE(husks_do_not_depend_on_the_order_and_damaged_ones_are_read_without_harm) {
  for (int round = 0; round < 200; ++round) {
    const auto whole = read_past(txn(), send(6));
    const auto redacted_form_of = [](bytes_view from, redacted_parts parts) {
      return redact_entry(from, {}, log_index{9}, parts).value_or(to_bytes(from));
    };
    const auto one = static_cast<std::uint16_t>(random.below(6)), other = static_cast<std::uint16_t>(random.below(6));
    const auto redacted = redacted_form_of(whole.raw.view(), {{one, other}});
    BOOST_REQUIRE(redacted == redacted_form_of(redacted_form_of(whole.raw.view(), {{other}}), {{one}}));
    BOOST_REQUIRE(batch_of(*read_entry(redacted))->tree().root() == batch_of(whole.entry)->tree().root());
    for (int hit = 0; hit < 50; ++hit) {
      auto damaged = redacted;
      damaged[damaged.size() - 1 - random.below(140)] = static_cast<std::uint8_t>(random.below(256));
      if (const auto read = read_entry(damaged); read && batch_of(*read))
        BOOST_REQUIRE(batch_of(*read)->size() == 6);
    }
  }
}

BOOST_AUTO_TEST_CASE(packed_rows_come_back_byte_for_byte) {
  bytes room;
  const auto room_for = [&](std::size_t size) { return (room = bytes(size)).data(); };
  for (int round = 0; round < 2'000; ++round) {
    bytes row(random.below(round % 10 == 0 ? 9'000 : 100)), packed;
    std::ranges::generate(row,
                          [&, range = 1 + random.below(20)] { return static_cast<std::uint8_t>(random.below(range)); });
    append_packed(packed, row);
    BOOST_REQUIRE(to_bytes(unpack(packed, room_for).value()) == row);
    BOOST_REQUIRE(unpack(row, room_for).value_or(bytes_view{}).size() <= UINT16_MAX); // whatever it is given
  }
}

BOOST_AUTO_TEST_CASE(a_single_message_takes_less_than_1000_bytes) {
  const auto used = [&] { return commit(), env->measure().map_used_bytes; };
  const auto before = used();
  for (std::uint64_t n = 1; n <= 2'000; ++n) {
    apply(batch_entry(batch(alice, bob.id(), 1, std::string(256, 'x')).serialised));
    if (n % 2 == 0) // a node gathers them
      acknowledge(bob.device(), n);
  }
  BOOST_TEST((used() - before) / 2'000 < 1'000U);
}

BOOST_AUTO_TEST_CASE(only_a_majority_of_clocks_hurries_the_sure_time) {
  const wall_ms right{2'000}, ahead{9'000'000};
  sure_clock sure{running_ms{0}, wall_ms{1'000}};
  const auto seen = [&](std::size_t clocks, std::vector<clock_reading> others) {
    sure.step({running_ms{1'000}, ahead, true, clocks, std::move(others)}, ahead);
    return value(sure.time());
  };
  BOOST_TEST(seen(1, {}) == 2'001U);
  BOOST_TEST(seen(3, {}) == 2'001U);
  BOOST_TEST(seen(3, {{right, right}}) == 2'000U);
  BOOST_TEST(seen(3, {{right, right}, {ahead, ahead}}) == value(ahead));
}

BOOST_AUTO_TEST_CASE(spans_as_people_type_them) {
  for (const auto* text : {"36h", "1.5 Days", " 2160min\r"})
    BOOST_TEST(span_text(read_span(text).value()) == "36 hours");
  for (const auto* text : {"", "30", "1m", "0s", "-1d", "1,5d", "101y", "nand", "d", "never"})
    BOOST_TEST(!read_span(text).has_value(), text);
  for (int round = 0; round < 1'000; ++round) {
    const auto seconds = static_cast<std::uint32_t>(random.below(100) * random.below(100) * (round % 2 ? 3'600 : 1));
    BOOST_REQUIRE_EQUAL(read_span(span_text(seconds)).value(), seconds);
  }
}

BOOST_AUTO_TEST_CASE(entries_of_level_3_are_read_at_their_full_length_and_wait_for_their_level) {
  const auto link = batch(alice, bob.id()).links[0];
  const std::array entries{
      copies_found_entry({{}, std::vector(deletions_per_entry_max, message_copy{.link = link, .author = alice.id()})}),
      erasures_restored_entry(std::vector(deletions_per_entry_max, erasure{erasure::kind::message, alice.id(), link}))};
  for (const auto& entry : entries)
    BOOST_TEST(name(apply(entry).code) != "ok");
  apply(level_raised_entry(3));
  for (const auto& entry : entries)
    BOOST_TEST(name(apply(entry).code) == "ok");
}

BOOST_AUTO_TEST_SUITE_END()
