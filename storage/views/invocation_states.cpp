#include "storage/views/invocation_states.hpp"

#include "storage/views/actors.hpp"
#include "storage/views/level.hpp"
#include "storage/views/read.hpp"

namespace signet::storage {
namespace {

invocation_order_key order_key_of(const read_txn& txn, const invocation_key& key, const invocation_phase& phase) {
  const auto actor = find_actor_name(txn, key.bot, key.user);
  const auto kind = actor.empty() ? "user" : actor.substr(0, std::min(actor.find('/'), bot_name_bytes_max));
  return {key.bot, kind, phase.state, phase.since, key.user, key.letter};
}

invocation_phase phase_after(const bot_turn& turn, invocation_state state) {
  if (!turn.span)
    return {state, turn.now, turn.number, turn.now};
  return {state, turn.span->ended, turn.span->invocation, turn.span->invocation_started,
          turn.span->invocation_context()};
}

void follow_wait(invocation_phase& wait, const bot_turn& turn) {
  const auto state = turn.span ? turn.span->wait : invocation_state::none;
  if (state != invocation_state::none && (turn.span->what != turn_span::role::step || state != wait.state))
    wait = phase_after(turn, state);
  else if (!wait.is_open())
    wait = phase_after(turn, invocation_state::unknown);
}

void replace_status(write_txn& txn, const invocation_key& key, const invocation_status& before,
                    invocation_status after) {
  const bool only_waits = after.turn == invocation_phase{} && value(after.failed_at) == 0 && after.killed == 0;
  after.is_short = only_waits && after.wait.is_open() && find_level(txn) >= level_of_continued_steps;
  const auto &from = before.current(), &to = after.current();
  const bool moves = from.state != to.state || from.since != to.since;
  if (moves && from.is_open())
    erase<table::invocation_order>(txn, order_key_of(txn, key, from));
  if (moves && to.is_open())
    put<table::invocation_order>(txn, order_key_of(txn, key, to), {});
  if (to.is_open() && before != after)
    put<table::invocation_states>(txn, key, after);
  else if (from.is_open() && !to.is_open())
    erase<table::invocation_states>(txn, key);
}

} // namespace

invocation_status read_invocation_status(const read_txn& txn, const invocation_key& key) {
  if (txn.count(table::invocation_states::ref) == 0)
    return {};
  return get<table::invocation_states>(txn, key).value_or(invocation_status{});
}

void write_invocation_status(write_txn& txn, const invocation_key& key, const invocation_status& row) {
  replace_status(txn, key, read_invocation_status(txn, key), row);
}

void close_turn_phase(invocation_status& row) {
  row.turn = {};
  row.failed_at = {};
  if (row.killed != row.wait.id)
    row.killed = 0;
}

void follow_status(invocation_status& row, const open_work& after, const bot_turn& turn) {
  if (!turn.is_final()) {
    const auto state =
        turn.is_checkpoint() && turn.attempt == 1 ? invocation_state::running : invocation_state::retrying;
    if (row.turn.state != state || row.turn.trace.origin.is_zero())
      row.turn = phase_after(turn, state);
    return;
  }
  if (after.suspended && after.suspended->was_parked && row.wait.id != after.suspended->id)
    row.wait = {invocation_state::waiting, turn.now, after.suspended->id, turn.now};
  else if (after.suspended)
    follow_wait(row.wait, turn);
  else
    row.wait = {};
  close_turn_phase(row);
}

void write_status_of_turn(write_txn& txn, log_index index, const permalink& bot, const bot_turn& turn) {
  const auto before = read_invocation_status(txn, {bot, turn.user});
  auto after = before;
  follow_status(after, read_open_work(txn, bot, turn.user), turn);
  if (turn.what == bot_turn::outcome::failed)
    after.failed_at = index;
  replace_status(txn, {bot, turn.user}, before, after);
}

invocation_status status_of_dead_letter(const bot_turn& turn) {
  return {.turn = phase_after(turn, invocation_state::dead)};
}

// Stored data: work that is open in a log below level 4.
void list_earlier_invocations(write_txn& txn, wall_ms now) {
  using enum invocation_state;
  std::vector<std::pair<invocation_key, invocation_status>> found;
  const auto rows = txn.rows_so_far();
  scan<table::conversations>(txn, {}, [&](const bot_user_key& key, const conversation_row& row) {
    const auto [suspended, begun, parked] = read_open_work(txn, key.bot, key.user);
    invocation_status status;
    if (suspended)
      status.wait = {unknown, now, suspended->id, now};
    if (row.attempts > 0 || begun)
      status.turn = {row.attempts > 0 ? retrying : running, now,
                     suspended && suspended->calls ? suspended->id : row.turn + 1, now};
    if (status.current().is_open())
      found.push_back({{key.bot, key.user}, status});
    txn.forget_rows(rows);
    return true;
  });
  scan<table::dead_letters>(txn, {}, [&](const bot_number_key& key, const dead_letter_row& letter) {
    const auto id = find_invocation_of_letter(txn, key.bot, letter.user, key.number).value_or(invocation_row{}).id;
    found.push_back({{key.bot, letter.user, key.number}, {.turn = {dead, letter.time, id, letter.time}}});
    txn.forget_rows(rows);
    return true;
  });
  for (const auto& [key, status] : found)
    write_invocation_status(txn, key, status);
}

} // namespace signet::storage
