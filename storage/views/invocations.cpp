#include "storage/views/invocations.hpp"

#include "messages/util/hooks.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/read.hpp"

#include <algorithm>

namespace signet::storage {
namespace {

/// Whether the turn sets this timer, or removes it, as `is_set` says.
bool changes_timer(const bot_turn& turn, const timer_name& name, bool is_set) {
  return std::ranges::any_of(
      turn.timers, [&](const bot_timer& timer) { return timer.name == name && (value(timer.due) != 0) == is_set; });
}

bool ends_call(const invocation_row& waiting, const bot_turn& turn) {
  if (turn.span && turn.span->is_killed && turn.cause.timer.is<timers::cancellation>() && turn.cause.letter == 0)
    return true; // also for a dialogue that waits for its person
  const auto timer = deadline_timer_of(waiting);
  return waiting.calls && ((turn.cause.letter == 0 && turn.cause.timer == timer) || changes_timer(turn, timer, false));
}

invocation_row suspend(invocation_row row, const bot_turn& turn) {
  // The operator may have moved the invocation while this turn ran.
  if (!row.moved || row.release == turn.release || turn.cause.letter != 0) {
    row.release = turn.release;
    row.moved = false;
  }
  ++row.steps;
  row.calls = turn.marks.keeps_wait || changes_timer(turn, timers::wait_deadline{}, true);
  row.pinned = row.pinned || row.calls || turn.marks.begun;
  row.retried = row.retried || (turn.cause.letter != 0 && !turn.marks.keeps_caller);
  row.was_parked = false;
  row.is_shielded = turn.marks.shields;
  row.has_deferred_cancellation =
      row.has_deferred_cancellation && row.is_shielded; // or else this turn has set its timer
  return row;
}

/// The journal gets no entry of the release that continues it.
invocation_row reopen(invocation_row row, const bot_turn& turn) {
  row.moved = row.moved || row.release != turn.release;
  row.release = turn.release;
  row.retried = row.retried || !turn.marks.keeps_caller;
  return row;
}

/// Returns what the dead letter keeps, if the turn is set aside.
invocation_row follow_final_turn(std::optional<invocation_row>& suspended, const bot_turn& turn,
                                 const std::optional<invocation_row>& retried) {
  if (suspended && turn.marks.defers_cancellation)
    suspended->has_deferred_cancellation = true;
  const invocation_row fresh{turn.number, turn.release};
  const auto answered =
      suspended && ends_call(*suspended, turn) ? std::exchange(suspended, std::nullopt) : std::nullopt;
  const bool has_own_journal = retried && retried->steps > 0;
  if (turn.what == bot_turn::outcome::set_aside) {
    auto kept = retried ? *retried : answered.value_or(fresh);
    kept.moved = kept.moved || turn.marks.moved || kept.release != turn.release;
    return kept;
  }
  if (turn.marks.journal == journal_change::suspends)
    suspended = suspend(!turn.marks.resumes ? fresh
                        : has_own_journal   ? *retried
                        : answered          ? *answered
                                            : suspended.value_or(fresh),
                        turn);
  else if (returns_to_wait(turn) && has_own_journal)
    suspended = reopen(*retried, turn);
  else if (turn.marks.journal == journal_change::ends && !has_own_journal)
    suspended.reset();
  else if (makes_call(turn) && changes_timer(turn, timers::program_deadline{}, true))
    suspended = invocation_row{.id = turn.number,
                               .release = turn.release,
                               .pinned = true,
                               .calls = true,
                               .retried = turn.cause.letter != 0 || (answered && answered->retried)};
  return {};
}

bool is_waiting(const invocation_key& key) { return key.letter == 0 || key.letter == place_of_parked_dialogue; }

void erase_rows_under(write_txn& txn, const actor_row_key& first) {
  const auto prefix = encode_key(first);
  while (const auto last = txn.last_with_prefix(table::actor_rows::ref, prefix))
    erase_actor_row(txn, decode_key<table::actor_rows>(*last));
}

void erase_journal(write_txn& txn, const invocation_key& key, const invocation_row& row) {
  if (row.steps > 0)
    erase_rows_under(txn, {key.bot, key.user, journal_prefix(row.id)});
}

void erase_checkpoints(write_txn& txn, const invocation_key& key, std::uint64_t owner) {
  erase_rows_under(txn, {key.bot, key.user, checkpoint_prefix(owner)});
}

template <class Table>
void write_change(write_txn& txn, const typename Table::key& key, const auto& before, const auto& after) {
  if (before != after && after)
    put<Table>(txn, key, *after);
  else if (before != after)
    erase<Table>(txn, key);
}

/// The rows of one bot; only those of `user` unless that is zero.
template <class Table>
auto rows_of(const read_txn& txn, const permalink& bot, const permalink& user = {}) {
  std::vector<std::pair<typename Table::key, typename Table::value>> out;
  scan<Table>(txn, encode_key(bot_user_key{bot, user}),
              [&, rows = txn.rows_so_far()](const auto& key, const auto& row) {
                txn.forget_rows(rows);
                const bool is_wanted = key.bot == bot && (user.is_zero() || key.user == user);
                if (is_wanted)
                  out.emplace_back(key, row);
                return is_wanted;
              });
  return out;
}

} // namespace

timer_name deadline_timer_of(const invocation_row& waiting) {
  return waiting.steps > 0 ? timer_name{timers::wait_deadline{}} : timer_name{timers::program_deadline{}};
}

bool makes_call(const bot_turn& turn) {
  return std::ranges::any_of(turn.mail, [](const bot_mail& mail) { return value(mail.head.deadline) != 0; });
}

bool returns_to_wait(const bot_turn& turn) {
  return turn.cause.letter != 0 && turn.marks.journal == journal_change::unchanged &&
         changes_timer(turn, timers::wait_deadline{}, true);
}

open_work read_open_work(const read_txn& txn, const permalink& bot, const permalink& user) {
  open_work out;
  if (txn.count(table::invocations::ref) > 0)
    out.suspended = get<table::invocations>(txn, {bot, user});
  if (out.suspended && out.suspended->has_parked_dialogue)
    out.parked = get<table::invocations>(txn, {bot, user, place_of_parked_dialogue});
  if (txn.count(table::begun_turns::ref) > 0)
    out.begun = get<table::begun_turns>(txn, {bot, user});
  return out;
}

std::optional<invocation_row> find_invocation_of_letter(const read_txn& txn, const permalink& bot,
                                                        const permalink& user, std::uint64_t letter) {
  return letter == 0 ? std::nullopt : get<table::invocations>(txn, {bot, user, letter});
}

std::uint64_t checkpoint_owner(const open_work& work, std::uint64_t number,
                               const std::optional<invocation_row>& retried) {
  return retried ? retried->id : work.suspended && work.suspended->calls ? work.suspended->id : number;
}

void erase_rows_of_turn(write_txn& txn, const permalink& bot, const permalink& user, std::uint64_t number) {
  erase_checkpoints(txn, {bot, user}, number);
  erase_rows_under(txn, {bot, user, abort_key(number)});
}

ec request_abort(write_txn& txn, const permalink& bot, const permalink& user, std::uint64_t number) {
  const auto conversation = read_conversation(txn, bot, user);
  if (conversation.attempts == 0 || conversation.turn + 1 != number)
    return ec::not_found;
  put<table::actor_rows>(txn, {bot, user, abort_key(number)}, {{}, {}, {false, bytes(1)}});
  return ec::ok;
}

invocation_row follow_turn(open_work& work, const bot_turn& turn, const std::optional<invocation_row>& retried) {
  if (!turn.is_final()) {
    if (turn.marks.begun && !work.begun)
      work.begun = {turn.number, turn.release, turn.marks.moved};
    return {};
  }
  work.begun.reset();
  if (turn.marks.parks_dialogue && work.suspended) {
    work.parked = work.suspended;
    work.parked->was_parked = true;
  }
  const auto kept = follow_final_turn(work.suspended, turn, retried);
  if (!work.suspended)
    work.suspended = std::exchange(work.parked, std::nullopt);
  else if (!work.suspended->calls) // a new question replaces it
    work.parked.reset();
  if (work.suspended)
    work.suspended->has_parked_dialogue = work.parked.has_value();
  return kept;
}

void write_invocation(write_txn& txn, const permalink& bot, const bot_turn& turn, std::uint64_t letter) {
  const auto before = read_open_work(txn, bot, turn.user);
  const auto retried = find_invocation_of_letter(txn, bot, turn.user, turn.cause.letter);
  auto after = before;
  auto kept = follow_turn(after, turn, retried);
  write_change<table::begun_turns>(txn, {bot, turn.user}, before.begun, after.begun);
  write_change<table::invocations>(txn, {bot, turn.user}, before.suspended, after.suspended);
  write_change<table::invocations>(txn, {bot, turn.user, place_of_parked_dialogue}, before.parked, after.parked);
  if (turn.is_final()) {
    const bool may_have_checkpoints =
        before.begun || retried || std::ranges::any_of(turn.rows, is_checkpoint_key, &bot_row_change::key);
    if (const auto owner = checkpoint_owner(before, turn.number, retried); may_have_checkpoints && owner != kept.id)
      erase_checkpoints(txn, {bot, turn.user}, owner);
    if (turn.attempt > 1)
      erase_rows_under(txn, {bot, turn.user, abort_key(turn.number)});
  }
  if (turn.what == bot_turn::outcome::set_aside) {
    kept.steps = SIGNET_BUG("LETTER_FORGETS") ? 0 : kept.steps;
    put<table::invocations>(txn, {bot, turn.user, letter}, kept);
  }
  const auto is_kept = [&](const invocation_row& row) {
    return row.id == kept.id || (after.suspended && after.suspended->id == row.id) ||
           (after.parked && after.parked->id == row.id);
  };
  for (const auto& earlier : {before.suspended, before.parked})
    if (earlier && !is_kept(*earlier))
      erase_journal(txn, {bot, turn.user}, *earlier);
  if (retried && turn.what == bot_turn::outcome::done && is_kept(*retried))
    erase<table::invocations>(
        txn, {bot, turn.user, turn.cause.letter}); // the journal now belongs to the suspended invocation
}

void erase_invocation(write_txn& txn, const invocation_key& key) {
  if (const auto row = get<table::invocations>(txn, key)) {
    erase_journal(txn, key, *row);
    erase_checkpoints(txn, key, row->id);
    erase<table::invocations>(txn, key);
  }
}

void erase_invocations_of(write_txn& txn, const permalink& bot, const permalink& user) {
  for (const auto& [key, row] : rows_of<table::invocations>(txn, bot, user))
    erase_invocation(txn, key);
  if (get<table::begun_turns>(txn, {bot, user}))
    erase<table::begun_turns>(txn, {bot, user});
}

void erase_journal_of_letter(write_txn& txn, const invocation_key& key) {
  // A letter without a journal can still be retried, and needs its checkpoints so that it repeats no effect.
  if (const auto row = get<table::invocations>(txn, key); row && row->steps > 0) {
    erase_journal(txn, key, *row);
    erase_checkpoints(txn, key, row->id);
  }
}

// Stored data: calls that wait in a log below level 3.
void pin_waiting_calls(write_txn& txn) {
  std::vector<invocation_key> callers;
  scan<table::bot_timer_names>(txn, {}, [&, rows = txn.rows_so_far()](const bot_timer_name_key& key, const due_row&) {
    txn.forget_rows(rows);
    if (timer_name{key.name}.is<timers::program_deadline>())
      callers.push_back({key.bot, key.user});
    return true;
  });
  for (const auto& key : callers)
    put<table::invocations>(txn, key,
                            {.id = read_conversation(txn, key.bot, key.user).turn,
                             .release = find_bot(txn, key.bot).value_or(bot_row{}).release,
                             .pinned = true,
                             .calls = true});
}

std::map<log_index, std::vector<permalink>> read_pins(const read_txn& txn, const permalink& bot) {
  std::map<log_index, std::vector<permalink>> out;
  for (const auto& [key, row] : rows_of<table::invocations>(txn, bot))
    if (is_waiting(key) && row.pinned)
      out[row.release].push_back(key.user);
  for (const auto& [key, row] : rows_of<table::begun_turns>(txn, bot))
    out[row.release].push_back(key.user);
  for (auto& [release, users] : out) {
    std::ranges::sort(users);
    users.erase(std::unique(users.begin(), users.end()), users.end());
  }
  return out;
}

ec move_invocations(write_txn& txn, const bot_order_given& order) {
  const log_index target{order.number};
  if (!get<table::bot_releases>(txn, {order.bot, order.number}))
    return ec::not_found;
  auto out = ec::not_found;
  const auto move = [&](auto& row) {
    const bool is_chosen = row.release != target && (order.step == 0 || row.release == log_index{order.step});
    row.release = target;
    row.moved = true;
    out = is_chosen ? ec::ok : out;
    return is_chosen;
  };
  for (auto& [key, row] : rows_of<table::invocations>(txn, order.bot, order.user))
    if (is_waiting(key) && row.pinned && move(row))
      put<table::invocations>(txn, key, row);
  for (auto& [key, row] : rows_of<table::begun_turns>(txn, order.bot, order.user))
    if (move(row))
      put<table::begun_turns>(txn, key, row);
  return out;
}

} // namespace signet::storage
