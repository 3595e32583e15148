// The lease, the fence and the rows of a replicated gateway.
#include "messages/entries/entry_reader.hpp"
#include "storage/views/gateway_state.hpp"
#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace signet::storage;

namespace {

struct lease_world : testing::view_world {
  using step = gateway_update::kind;

  lease_world() {
    for (std::uint32_t level = 2; level <= 5; ++level)
      apply(level_raised_entry(level));
  }
  gateway_lease_row lease() { return read_gateway_lease(txn(), gateway); }
  std::string_view write(gateway_update what) {
    what.gateway = gateway;
    return name(apply(gateway_updated_entry(what)).code);
  }
  std::string_view claim(std::uint64_t challenge = 0) {
    return write({.what = step::claim, .epoch = lease().epoch, .sequence = challenge, .holder = "a"});
  }
  std::string_view save(std::vector<gateway_row> puts, bool has_more = false) {
    return write(
        {.epoch = lease().epoch, .sequence = lease().sequence + 1, .has_more = has_more, .puts = std::move(puts)});
  }
  gateway_row row(std::string_view text, std::uint16_t part = 0) const {
    return {alice.id(), row_name, part, {}, to_bytes(as_bytes(text))};
  }
  std::string stored(gateway_section section = gateway_section::state) {
    std::string out;
    for (const auto& each : read_gateway_rows(txn(), {gateway, section, {}, {}}, {}, 1 << 20).rows)
      out += as_text(each.value);
    return out;
  }
  bool is_accepted(std::uint64_t sequence) {
    auto tails = alice.tails;
    const auto sent = testing::must(make_batch(alice.sign, std::vector{draft(alice, alice.id())}, tails));
    const auto done = apply(batch_entry(sent.serialised, {lease().number, static_cast<std::uint32_t>(sequence)}));
    if (done.all_good())
      alice.tails = tails;
    return done.all_good();
  }

  testing::person alice{(found(), join())};
  const public_key gateway = signing_key::generate(random).public_half();
  const gateway_row_name row_name = random_id<gateway_row_name>(random);
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(gateway_state, lease_world)

BOOST_AUTO_TEST_CASE(saves_count_only_in_order_and_in_their_epoch) {
  BOOST_TEST(save({row("early")}) == "taken_over");
  BOOST_TEST(claim() == "ok");
  const auto epoch = lease().epoch;
  BOOST_TEST(write({.epoch = epoch, .sequence = epoch + 2, .puts = {row("gap")}}) == "version_conflict");
  BOOST_TEST(save({row("first")}) == "ok");
  BOOST_TEST(write({.epoch = epoch, .sequence = epoch + 1, .puts = {row("again")}}) == "already_exists");
  BOOST_TEST(claim() == "ok");
  BOOST_TEST(write({.epoch = epoch, .sequence = epoch + 2, .puts = {row("late")}}) == "taken_over");
  BOOST_TEST(stored() == "first");
}

BOOST_AUTO_TEST_CASE(a_claim_needs_its_challenge_to_be_open) {
  claim();
  for (const bool answers_with_a_save : {false, true}) {
    write({.what = step::challenge, .epoch = lease().epoch});
    const auto challenge = value(lease().challenge);
    BOOST_TEST((answers_with_a_save ? save({}) : write({.what = step::answer, .epoch = lease().epoch})) == "ok");
    BOOST_TEST(claim(challenge) == "version_conflict");
  }
  write({.what = step::challenge, .epoch = lease().epoch});
  BOOST_TEST(claim(value(lease().challenge)) == "ok");
}

BOOST_AUTO_TEST_CASE(the_parts_of_a_save_take_effect_together_or_not_at_all) {
  claim();
  save({row("old "), row("value", 1), row("!", 2)});
  save({row("lost")}, true);
  claim();
  save({});
  save({row("new ")}, true);
  BOOST_TEST(stored() == "old value!");
  save({row("one", 1)});
  BOOST_TEST(stored() == "new one");
}

BOOST_AUTO_TEST_CASE(a_batch_needs_its_save_and_its_holder) {
  claim();
  const auto epoch = lease().epoch;
  BOOST_TEST(is_accepted(epoch));
  BOOST_TEST(!is_accepted(epoch + 1));
  save({});
  BOOST_TEST(is_accepted(epoch + 1));
  claim();
  for (const auto sequence : {epoch, epoch + 1, epoch + gateway_saves_in_flight_max})
    BOOST_TEST(!is_accepted(sequence));
  write({.what = step::release, .epoch = lease().epoch});
  BOOST_TEST(!is_accepted(lease().epoch));
}

BOOST_AUTO_TEST_CASE(an_edit_needs_the_rows_that_it_expects) {
  BOOST_TEST(write({.what = step::edit, .puts = {row("first")}}) == "ok");
  auto second = row("second");
  BOOST_TEST(write({.what = step::edit, .puts = {second}}) == "version_conflict");
  second.index = lease().edited;
  BOOST_TEST(write({.what = step::edit, .puts = {second}}) == "ok");
  BOOST_TEST(stored(gateway_section::files) == "second");
}

BOOST_AUTO_TEST_CASE(the_log_keeps_no_value_that_was_replaced_refused_or_erased) {
  const auto is_in_log = [&](std::string_view text) {
    bool is_found = false;
    txn().scan(table::log::ref, {},
               [&](const storage::row& each) { return !(is_found = as_text(each.value).contains(text)); });
    return is_found;
  };
  claim();
  save({row("a replaced value")});
  BOOST_TEST(is_in_log("a replaced value"));
  save({row("an erased value")});
  write({.epoch = 1, .puts = {row("a refused value")}});
  write({.what = step::edit, .puts = {row("an erased key")}});
  apply(retention_entry({.what = retention_command::kind::person, .node = "a", .who = alice.id()}));
  save({row("a late value")});
  for (const auto* each : {"a replaced value", "an erased value", "a refused value", "an erased key", "a late value"})
    BOOST_TEST(!is_in_log(each), each);
  BOOST_TEST(stored() + stored(gateway_section::files) == "");
}

BOOST_AUTO_TEST_SUITE_END()
