#pragma once
// A store at level 2 in which Alice writes to Bob, and time passes.

#include "storage/retention/erasure.hpp"
#include "storage/retention/steps.hpp"
#include "storage/verification/verify.hpp"
#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>

namespace signet::testing {

using namespace storage;

struct retention_fixture : view_world {
  using kind = retention_command::kind;
  person alice{(found(), join())}, bob{join()};
  retention_fixture() { apply(level_raised_entry(2)); }

  std::string_view want(const retention_command& what) { return name(apply(retention_entry(what)).code); }
  void rule(retention_ttls rules) { BOOST_TEST(want({.what = kind::rules, .node = "a", .rules = rules}) == "ok"); }
  log_index send(std::size_t count = 1) { return apply(batch_entry(batch(alice, bob.id(), count).serialised)).index; }
  void acknowledge(const public_key& device, std::uint64_t position) {
    apply(cursors_entry(std::array{cursor_moved{bob.id(), device, inbox_position{position}}}));
  }
  std::string_view erase_as(const person& who, log_index at, std::uint32_t leaf = 0) {
    return want({.what = kind::message,
                 .who = who.id(),
                 .device = who.device(),
                 .message = load_batch(txn(), at).batch.link(leaf),
                 .place = value(at)});
  }
  /// How many steps it takes.
  int wait(std::uint64_t seconds, std::uint64_t budget = step_budget) {
    int steps = 0;
    for (const auto until = now = wall_ms{value(now) + seconds * 1'000}; is_step_due(txn(), until); ++steps)
      want({.what = kind::step, .place = budget, .until = until});
    return steps;
  }
  /// Bob's: m is there, - is gone, . is pruned.
  std::string inbox() {
    std::string out;
    for (const auto& slice : read_inbox(txn(), bob.id(), inbox_position{1}, SIZE_MAX, SIZE_MAX))
      for (const auto leaf : slice.leaves)
        out += slice.is_pruned() ? '.' : load_batch(txn(), slice.index).batch.is_gone(leaf) ? '-' : 'm';
    return out;
  }
  void replace(log_index at, bytes_view payload) {
    auto record = *get<table::log>(txn(), {at});
    record.payload = payload;
    put<table::log>(txn(), {at}, record);
  }
  std::string verified() {
    close();
    const auto report = must(verify_here(directory()));
    return report.findings.empty() ? "clean" : report.findings.front().what;
  }
};

} // namespace signet::testing
