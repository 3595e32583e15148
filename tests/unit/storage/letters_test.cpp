// Dead letters and erasures from feature level 5 on: the quota of a sender, what retention keeps of a letter, and an
// erasure that waits for unfinished work.
#include "storage/backup/erasure_list.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/views/bots.hpp"
#include "storage/views/failed_invocations.hpp"
#include "storage/views/invocation_states.hpp"
#include "storage/views/letters.hpp"
#include "storage/views/level.hpp"
#include "storage/views/pending_erasures.hpp"
#include "storage/views/quota.hpp"
#include "tests/support/bot_turns.hpp"
#include "tests/support/retention_fixture.hpp"

namespace signet::testing {
namespace {

using order = bot_order_given::kind;

struct letters_fixture : retention_fixture {
  person bot = person::make(random);
  const permalink job = id_of_actor("job/1");
  std::uint64_t epoch = 0;

  letters_fixture() {
    apply(level_raised_entry(level_of_outcomes));
    apply(bot_deployed_entry(deployment_of(bot.version, "shop")));
    epoch = apply(bot_started_entry(bot.id())).epoch;
  }

  outcome_code say(person& from, std::size_t count = 1) {
    const auto tails = from.tails;
    const auto code = apply(batch_entry(batch(from, bot.id(), count).serialised)).outcomes.front().code;
    if (code != outcome_code::accepted)
      from.tails = tails;
    return code;
  }
  bot_turn next_turn(const permalink& user, bot_cause cause) {
    return turn_of(user, read_conversation(txn(), bot.id(), user).turn + 1, std::move(cause));
  }
  bot_turn turn_for_new_message(person& from) {
    BOOST_REQUIRE(say(from) == outcome_code::accepted);
    return next_turn(from.id(), message_at(read_inbox_head(txn(), bot.id())));
  }
  log_index run(const std::vector<bot_turn>& turns) {
    const auto done = apply(bot_committed_entry(bot.id(), epoch, turns, {}));
    BOOST_REQUIRE_EQUAL(name(done.code), "ok");
    return done.index;
  }
  ec give(order what, std::uint64_t number = 0) { return apply(bot_ordered_entry({bot.id(), what, number, {}})).code; }
  std::vector<dead_letter_found> letters() { return read_dead_letters(txn(), bot.id(), 0, SIZE_MAX); }

  static bot_turn as_letter(bot_turn turn, letter_kind what = letter_kind::turn) {
    turn = set_aside(std::move(turn));
    turn.letter = {what, turn.user};
    if (what == letter_kind::report)
      turn.what = bot_turn::outcome::done;
    return turn;
  }
  void fail_messages(person& from, std::uint64_t count) {
    constexpr std::uint64_t in_entry = 500;
    for (; count > 0; count -= in_entry) {
      BOOST_REQUIRE(say(from, in_entry) == outcome_code::accepted);
      const auto first = value(read_inbox_head(txn(), bot.id())) - in_entry + 1;
      const auto before = read_conversation(txn(), bot.id(), from.id()).turn;
      std::vector<bot_turn> turns;
      for (std::uint64_t i = 0; i < in_entry; ++i)
        turns.push_back(as_letter(turn_of(from.id(), before + 1 + i, message_at(inbox_position{first + i}))));
      run(turns);
    }
  }

  /// The turn begins a wait of this kind, with a journal about Alice.
  bot_turn suspending(bot_turn turn, invocation_state wait) const {
    turn.marks.journal = journal_change::suspends;
    turn.rows = {{journal_prefix(turn.number) + "0000m0000", alice.id(), {false, bytes(8, 1)}}};
    turn.timers = {{timers::wait_deadline{}, wall_ms{UINT32_MAX}, {1}}};
    turn.span = {.invocation = turn.number, .wait = wait};
    return turn;
  }
  /// Alice sends a message, whose handler tells the job. Returns the turn of the job for that mail.
  bot_turn tell_job() {
    auto turn = turn_for_new_message(alice);
    turn.mail = {{bot.id(), "job/1", {.about = alice.id()}, bytes(8, 1)}};
    return next_turn(job, {.what = bot_cause::kind::mail, .timer = {}, .seal = {}, .mail = {run({turn}), 1}});
  }
  bot_turn cancelled_job() {
    const auto id = read_open_work(txn(), bot.id(), job).suspended.value().id;
    return next_turn(job, timer_at(timer_name{timers::cancellation{}}.stored(), wall_ms{id}));
  }
  bool has_cancellation(const permalink& user) {
    const timer_name timer = timers::cancellation{};
    return get<table::bot_timer_names>(txn(), {bot.id(), user, timer.stored()}).has_value();
  }
  void erase_alice() { BOOST_TEST(want({.what = kind::person, .node = "a", .who = alice.id()}) == "ok"); }
  bool is_pending() { return is_being_erased(txn(), alice.id()) && !is_erased(txn(), alice.id()); }
  bool is_gone() { return !is_being_erased(txn(), alice.id()) && is_erased(txn(), alice.id()); }
  void pass_deadline() { now = wall_ms{value(now) + erasure_grace_ms}; }
};

BOOST_FIXTURE_TEST_SUITE(outcomes_in_the_log, letters_fixture)

BOOST_AUTO_TEST_CASE(only_the_sender_with_too_many_letters_is_refused_and_only_at_that_bot) {
  fail_messages(alice, dead_letters_of_sender_max);
  BOOST_TEST(find_bot(txn(), bot.id())->dead_letters == dead_letters_of_sender_max); // none is evicted
  BOOST_TEST((say(alice) == outcome_code::rate_limited));
  BOOST_TEST(allowance(txn(), alice.id(), now).used_up_at(bot.id()) == dead_letters_quota);
  BOOST_TEST(apply(batch_entry(batch(alice, bob.id()).serialised)).all_good());
  BOOST_TEST((say(bob) == outcome_code::accepted));

  BOOST_TEST((give(order::drop, 1) == ec::ok));
  run({as_letter(turn_for_new_message(alice))});
  BOOST_TEST((give(order::retry, 2) == ec::ok));
  BOOST_TEST((say(alice) == outcome_code::rate_limited));
  auto retry = find_dead_letter(txn(), bot.id(), 2).value().cause;
  retry.letter = 2;
  run({next_turn(alice.id(), retry)});
  BOOST_TEST((say(alice) == outcome_code::accepted));

  rule({.read = 1, .unread = 1, .turns = 1});
  wait(10);
  erase_alice();
  BOOST_TEST((letters().empty() && txn().count(table::letter_counts::ref) == 0));
}

BOOST_AUTO_TEST_CASE(retention_keeps_the_turn_of_a_report_until_it_is_dropped) {
  rule({.read = 1, .turns = 1});
  auto turn = as_letter(turn_for_new_message(alice), letter_kind::report);
  turn.marks = {.ended = invocation_end::failed, .manner = retry_manner::repeats_steps, .keeps_caller = true};
  turn.letter->call = {bot.id(), job, 7};
  turn.letter->is_call_answered = true;
  const auto index = run({turn});
  const auto logged = [&] { return std::get<committed_content>(read_past(txn(), index).entry.what).turns.at(0); };
  wait(10);
  BOOST_TEST((logged() == turn));
  BOOST_TEST((give(order::retry, 1) == ec::not_found));
  BOOST_TEST((give(order::drop, 1) == ec::ok));
  wait(10);
  const auto redacted = logged();
  BOOST_TEST((redacted.error.empty() && redacted.trace.empty()));
  BOOST_TEST((redacted.letter == turn.letter && redacted.marks == turn.marks));
  BOOST_TEST(verified() == "clean");
}

BOOST_AUTO_TEST_CASE(the_refusal_that_a_drop_writes_survives_retention) {
  rule({.read = 1, .turns = 1});
  auto turn = as_letter(tell_job(), letter_kind::uncaught);
  turn.letter->call = {bot.id(), bob.id(), 7};
  run({turn});
  BOOST_TEST((give(order::drop, 1) == ec::ok));
  const mail_key refusal{bot.id(), {.index = index(), .answers = true}};
  wait(10);
  BOOST_TEST(as_text(get<table::mail>(txn(), refusal).value().content) == dropped_call_mail);
  run({next_turn(bob.id(), {.what = bot_cause::kind::mail, .timer = {}, .seal = {}, .mail = refusal.place})});
  wait(10);
  BOOST_TEST(txn().count(table::mail::ref) == 0U);
  BOOST_TEST(verified() == "clean");
}

BOOST_AUTO_TEST_CASE(the_letter_of_a_step_keeps_its_attempt_through_retention) {
  rule({.read = 1, .unread = 1, .turns = 1});
  const bot_timer attempt{timers::step_attempt{{1, 1, 0}}, wall_ms{5}, bytes(8, 1)};
  const bot_timer renewed{attempt.name, attempt.due, bytes(8, 2)};
  auto first = suspending(tell_job(), invocation_state::running);
  first.timers.push_back(attempt);
  run({first});
  auto given_up = as_letter(next_turn(job, timer_at(attempt.name.stored(), attempt.due)), letter_kind::step);
  given_up.timers = {renewed};
  run({given_up});
  wait(10);
  BOOST_TEST((give(order::retry, 1) == ec::ok));
  wait(10);
  const auto timer = get<table::bot_timers>(txn(), {bot.id(), attempt.due, job, attempt.name.stored()});
  BOOST_TEST((letters().empty() && to_bytes(timer.value().raw) == renewed.payload));
  BOOST_TEST(verified() == "clean");
}

BOOST_AUTO_TEST_CASE(an_erasure_cancels_first_and_deletes_when_the_work_has_ended) {
  run({suspending(tell_job(), invocation_state::calling)});
  erase_alice();
  BOOST_TEST((is_pending() && has_cancellation(job) && !find_due_erasure(txn(), now)));
  BOOST_TEST((say(alice) == outcome_code::rate_limited));
  BOOST_TEST(!apply(roster_changed_entry({.what = roster_change::kind::unban, .who = alice.id()})).all_good());
  commit();
  BOOST_TEST((export_erasures(*env).erasures.at(0).who == alice.id()));

  auto last = cancelled_job();
  last.marks = {.journal = journal_change::ends, .resumes = true};
  last.timers = {{timers::wait_deadline{}, {}, {}}};
  last.mail = {{bot.id(), "job/1", {.about = alice.id()}, bytes(8, 1)}};
  const mail_place undo{run({last}), 1};
  erase_alice();
  BOOST_TEST(is_pending());
  run({next_turn(job, {.what = bot_cause::kind::mail, .timer = {}, .seal = {}, .mail = undo})});
  BOOST_TEST((find_due_erasure(txn(), now) == alice.id()));
  erase_alice();
  wait(1);
  BOOST_TEST((is_gone() && letters().empty()));
  BOOST_TEST(verified() == "clean");
}

BOOST_AUTO_TEST_CASE(mail_for_a_paused_bot_does_not_delay_an_erasure) {
  tell_job();
  give(order::pause);
  erase_alice();
  BOOST_TEST(is_gone());
}

BOOST_AUTO_TEST_CASE(an_invocation_that_starts_later_is_cancelled_only_if_it_is_idle) {
  for (const auto wait :
       {invocation_state::calling, invocation_state::running, invocation_state::sleeping, invocation_state::waiting}) {
    letters_fixture it;
    const auto turn = it.suspending(it.tell_job(), wait);
    it.erase_alice();
    it.run({turn});
    BOOST_TEST(it.has_cancellation(job) == (wait >= invocation_state::sleeping), name(wait));
  }
}

BOOST_AUTO_TEST_CASE(a_wait_ends_if_its_journal_is_deleted_while_its_cancellation_is_skipped) {
  run({suspending(tell_job(), invocation_state::calling)});
  erase_alice();
  const auto skipped = cancelled_job();
  pass_deadline();
  erase_alice();
  run({skipped});
  BOOST_TEST((is_gone() && has_cancellation(job)));
}

BOOST_AUTO_TEST_CASE(a_clock_that_is_set_back_does_not_postpone_an_erasure) {
  tell_job();
  erase_alice();
  BOOST_TEST(!find_due_erasure(txn(), wall_ms{value(now) - 1'000}));
  BOOST_TEST((find_due_erasure(txn(), wall_ms{value(now) - 2 * erasure_grace_ms}) == alice.id()));
}

BOOST_AUTO_TEST_CASE(unfinished_work_of_an_erased_conversation_leaves_a_report_without_the_person) {
  for (const bool is_restore : {false, true}) {
    letters_fixture it;
    it.run({as_letter(it.turn_for_new_message(it.alice))});
    it.run({it.suspending(it.turn_for_new_message(it.alice), invocation_state::calling)});
    it.erase_alice();
    if (is_restore) {
      it.apply(erasures_restored_entry(std::array{erasure{.what = erasure::kind::person, .who = it.alice.id()}}));
    } else {
      it.pass_deadline();
      it.erase_alice();
    }
    it.wait(1);
    BOOST_REQUIRE(it.is_gone() && it.letters().size() == 1);
    const auto report = it.letters().front();
    BOOST_TEST((report.row.user != it.alice.id() && report.row.error.starts_with("a person was erased")));
    BOOST_TEST((it.give(order::drop, report.number) == ec::ok));
    BOOST_TEST(it.txn().count(table::invocation_states::ref) + it.txn().count(table::letter_counts::ref) == 0U);
    BOOST_TEST(it.verified() == "clean");
  }
}

BOOST_AUTO_TEST_CASE(all_failed_invocations_are_counted_and_the_newest_are_indexed) {
  letters_fixture it;
  const auto newest_before = [&](log_index end) { return find_failed_record(it.txn(), it.bot.id(), end); };
  const auto first = it.run({letters_fixture::as_letter(it.turn_for_new_message(it.alice))});
  it.run({it.turn_for_new_message(it.alice)});
  const auto second = it.run({letters_fixture::as_letter(it.turn_for_new_message(it.alice))});
  BOOST_TEST((newest_before(next(second)) == second && newest_before(second) == first));
  BOOST_TEST(value(newest_before(first)) == 0U);
  it.fail_messages(it.bob, failed_invocations_kept);
  BOOST_TEST(count_failed_invocations(it.txn(), it.bot.id()) == failed_invocations_kept + 2);
  BOOST_TEST(it.txn().count(table::failed_invocations::ref) == failed_invocations_kept);
  BOOST_TEST(value(newest_before(next(second))) == 0U);
  BOOST_TEST((newest_before(log_index{UINT64_MAX}) == read_applied(it.txn()).index));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace
} // namespace signet::testing
