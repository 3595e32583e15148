// What apply decides about people by itself, whatever sessions and senders have let through.
#include "storage/views/quota.hpp"
#include "storage/views/runs.hpp"
#include "storage/views/vouchers.hpp"
#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;
using namespace signet::storage;
using testing::person;
using change = roster_change::kind;

namespace {

struct roster_world : testing::view_world {
  person alice{(found(), join())}, bob{join()};

  void raise() { apply(level_raised_entry(2)); }
  void decide(const roster_change& what) { BOOST_TEST((apply(roster_changed_entry(what)).code == ec::ok)); }
  std::string_view send(const built_batch& what) {
    return name(apply(batch_entry(what.serialised)).outcomes.back().code);
  }
  void acknowledge(std::uint64_t position) {
    apply(cursors_entry(std::array{cursor_moved{bob.id(), bob.device(), inbox_position{position}}}));
  }
  std::string_view log_in(const person& who) {
    return name(
        apply(
            session_opened_entry(
                {{who.id(), who.device(), "c"}, wall_ms{value(now) + 60'000}, {}, to_bytes(who.version.serialised())}))
            .code);
  }
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(roster, roster_world)

BOOST_AUTO_TEST_CASE(a_batch_to_one_recipient_writes_the_same_rows_whatever_its_size) {
  for (std::uint32_t level = 2; level <= 5; ++level)
    apply(level_raised_entry(level));
  const auto count_writes = [&](std::size_t messages) {
    std::size_t writes = 0;
    env->on_write([&](table_ref, bytes_view) { ++writes; });
    commit();
    BOOST_TEST(send(batch(alice, bob.id(), messages)) == "accepted");
    env->on_write({});
    commit();
    return writes;
  };
  count_writes(1);
  const auto for_one = count_writes(1);
  BOOST_TEST(for_one > 0U);
  BOOST_TEST(count_writes(64) == for_one);
}

BOOST_AUTO_TEST_CASE(what_a_decision_has_overtaken_is_refused) {
  raise();
  decide({.what = change::admission, .rule = admission_rule::closed});
  decide({.what = change::ban, .who = alice.id()});
  const auto stranger = person::make(random);
  BOOST_TEST(name(apply(stranger.entry()).code) == "not_invited");
  BOOST_TEST(log_in(stranger) == "not_invited");
  BOOST_TEST(log_in(alice) == "banned");
  BOOST_TEST(log_in(bob) == "ok");
  BOOST_TEST(send(batch(alice, bob.id())) == "rate_limited");
}

BOOST_AUTO_TEST_CASE(the_bytes_of_a_day_end_at_midnight) {
  raise();
  decide({.what = change::quota, .limits = {.bytes_per_day = 10}});
  BOOST_TEST(send(batch(alice, bob.id())) == "accepted");
  const auto second = batch(alice, bob.id());
  now = wall_ms{(value(now) / day_ms + 1) * day_ms - 2};
  BOOST_TEST(send(second) == "rate_limited");
  BOOST_TEST(send(second) == "accepted");
}

BOOST_AUTO_TEST_CASE(a_full_inbox_takes_more_when_it_is_read) {
  raise();
  decide({.what = change::quota, .who = bob.id(), .limits = {.inbox_bytes = 10}});
  send(batch(alice, bob.id()));
  const auto second = batch(alice, bob.id());
  BOOST_TEST(send(second) == "rate_limited");
  BOOST_TEST(send(batch(alice, alice.id(), 3)) == "accepted");
  acknowledge(1);
  BOOST_TEST(send(second) == "accepted");
}

BOOST_AUTO_TEST_CASE(what_waits_is_what_has_come_since_level_2_and_is_not_acknowledged) {
  send(batch(alice, bob.id(), 5));
  BOOST_TEST(txn().count(table::people::ref) == 0U);
  raise();
  for (std::uint64_t step = 0, read = 0; step < 500; ++step) {
    if (random.below(2) == 0)
      send(batch(alice, bob.id(), 1 + random.below(3), std::string(random.below(100), 'x')));
    else
      acknowledge(read = std::min(read + random.below(6), value(read_inbox_head(txn(), bob.id()))));
    std::uint64_t waits = 0;
    scan_inbox(txn(), bob.id(), inbox_position{1}, [&](const inbox_run& run) {
      waits += value(last_of(run)) > std::max<std::uint64_t>(read, 5) ? run.size_bytes : 0;
      return true;
    });
    BOOST_REQUIRE_EQUAL(read_person(txn(), bob.id()).waiting_bytes, waits);
  }
}

BOOST_AUTO_TEST_CASE(vouchers_are_renewed_for_members_and_end_for_others) {
  const auto vouch = [&](const char* self, const person& node, const std::vector<std::string>& members) {
    const auto missing = missing_vouchers(txn(), self, node.sign, members, now);
    for (const auto& each : missing)
      apply(node_vouched_entry(each));
    return missing.size();
  };
  raise();
  BOOST_TEST(vouch("a", alice, {"b"}) + vouch("b", bob, {"a"}) + vouch("a", alice, {"b"}) + vouch("b", bob, {"a"}) ==
             4U);
  now = wall_ms{value(now) + 31 * day_ms};
  BOOST_TEST(vouch("a", alice, {"b"}) + vouch("b", bob, {}) == 1U);
  auto left = read_vouchers(txn(), wall_ms{value(now) + 60 * day_ms});
  BOOST_REQUIRE(left.size() == 1U && parse_voucher(to_text(left[0])) == left[0]);
  BOOST_TEST(!verify(left[0], random_id<cluster_id>(random), now));
  left[0].key = person::make(random).device();
  BOOST_TEST(name(apply(node_vouched_entry({"b", left[0]})).code) == "bad_signature");
}

BOOST_AUTO_TEST_SUITE_END()
