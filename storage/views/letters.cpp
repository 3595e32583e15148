#include "storage/views/letters.hpp"

#include "storage/views/actors.hpp"
#include "storage/views/bot_removal.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/invocation_states.hpp"
#include "storage/views/level.hpp"
#include "storage/views/read.hpp"
#include "storage/views/timers.hpp"

#include <charconv>

namespace signet::storage {
namespace {

constexpr std::string_view letter_cancellation_rows = "!k";

constexpr std::string_view erased_person = "erased person";

std::uint64_t count_letters(const read_txn& txn, const bot_user_key& sender) {
  return get<table::letter_counts>(txn, sender).value_or(letter_count_row{}).letters;
}

void erase_terms(write_txn& txn, const permalink& bot, std::uint64_t number) {
  const auto found = find_letter_terms(txn, bot, number);
  if (!found)
    return;
  erase<table::terms_of_letters>(txn, {bot, number});
  const bot_user_key sender{bot, found->terms.sender};
  if (const auto count = count_letters(txn, sender); count > 1)
    put<table::letter_counts>(txn, sender, {count - 1});
  else
    erase<table::letter_counts>(txn, sender);
}

/// A cancellation that has failed may have begun to compensate, so every later retry repeats it.
void replace_terms(write_txn& txn, const permalink& bot, std::uint64_t number, const letter_terms& terms) {
  const bool is_cancelled = find_letter_terms(txn, bot, number).value_or(letter_terms_row{}).mode == retry_mode::cancel;
  erase_terms(txn, bot, number);
  put<table::terms_of_letters>(txn, {bot, number}, {terms, is_cancelled ? retry_mode::cancel : retry_mode::plain});
  put<table::letter_counts>(txn, {bot, terms.sender}, {count_letters(txn, {bot, terms.sender}) + 1});
}

timer_name outcome_timer_of(const dead_letter_row& of_step) { return timers::step_outcome{of_step.cause.timer.step()}; }

/// What only a retry of this letter would need.
void erase_cause(write_txn& txn, const permalink& bot, const dead_letter_row& letter) {
  if (letter.cause.what == bot_cause::kind::mail)
    erase<table::mail>(txn, {bot, letter.cause.mail});
  if (letter.cause.what == bot_cause::kind::timer)
    erase_timer_origin(txn, bot, letter.user, letter.cause.timer, letter.cause.due);
  if (letter.cause.timer.is<timers::step_attempt>())
    erase_timer_origin(txn, bot, letter.user, outcome_timer_of(letter), {});
}

void erase_letter_rows(write_txn& txn, const permalink& bot, bot_row& row, std::uint64_t number) {
  if (const auto letter = get<table::dead_letters>(txn, {bot, number})) {
    erase_invocation(txn, {bot, letter->user, number});
    write_invocation_status(txn, {bot, letter->user, number}, {});
    if (const actor_row_key key{bot, letter->user, cancellation_key_of_letter(number)};
        get<table::actor_rows>(txn, key))
      erase_actor_row(txn, key);
  }
  erase<table::letter_retries>(txn, {bot, number});
  if (erase<table::dead_letters>(txn, {bot, number}))
    --row.dead_letters;
  erase_terms(txn, bot, number);
}

/// The letter of a step holds the payload of a new attempt, and its turn has written the row of a failed outcome. One
/// of these two timers is set, and the row of the other one is deleted.
void release_step(write_txn& txn, const permalink& bot, const dead_letter_row& letter, bool is_retried) {
  const bot_timer attempt{letter.cause.timer, letter.cause.due, letter.payload};
  const bot_timer outcome{outcome_timer_of(letter), letter.cause.due, {}};
  const auto& chosen = is_retried ? attempt : outcome;
  erase_timer_origin(txn, bot, letter.user, (is_retried ? outcome : attempt).name, {});
  erase_timer(txn, bot, letter.user, chosen.name, true);
  put_timer(txn, bot, letter.user, chosen);
}

void refuse_waiting_caller(write_txn& txn, const mail_place& place, const permalink& bot, const dead_letter_row& letter,
                           const open_call& call) {
  if (is_removed_bot(txn, call.bot) || is_erased(txn, call.actor))
    return;
  const mail_head head{mail_head::kind::refusal, call.number};
  put<table::mail>(txn, {call.bot, place}, {call.actor, bot, letter.user, head, to_bytes(as_bytes(dropped_call_mail))});
  put<table::mailboxes>(txn, {call.bot, call.actor, true, place.index, place.item}, {});
}

/// The conversation goes on, and a retry of this letter that is failing or has acted never ends.
void leave_letter(write_txn& txn, const bot_user_key& whose, std::uint64_t number) {
  auto conversation = get<table::conversations>(txn, whose);
  if (!conversation)
    return;
  go_on_behind(*conversation, number);
  if (conversation->cause.letter == number) {
    if (get<table::begun_turns>(txn, whose))
      erase<table::begun_turns>(txn, whose);
    erase_rows_of_turn(txn, whose.bot, whose.user, conversation->turn + 1);
    conversation->attempts = 0;
    conversation->cause = {};
    conversation->outside.clear();
    auto status = read_invocation_status(txn, {whose.bot, whose.user});
    close_turn_phase(status);
    write_invocation_status(txn, {whose.bot, whose.user}, status);
  }
  put<table::conversations>(txn, whose, *conversation);
}

} // namespace

bool has_too_many_letters(const read_txn& txn, const permalink& bot, const permalink& sender) {
  return txn.count(table::terms_of_letters::ref) >= dead_letters_of_sender_max &&
         count_letters(txn, {bot, sender}) >= dead_letters_of_sender_max;
}

std::optional<letter_terms_row> find_letter_terms(const read_txn& txn, const permalink& bot, std::uint64_t number) {
  return get<table::terms_of_letters>(txn, {bot, number});
}

std::uint64_t write_letter(write_txn& txn, log_index index, wall_ms now, const permalink& bot, bot_row& row,
                           const bot_turn& turn, std::uint32_t attempts, bytes payload) {
  auto number = turn.what == bot_turn::outcome::set_aside ? turn.cause.letter : 0;
  if (number != 0) {
    attempts += get<table::dead_letters>(txn, {bot, number}).value().attempts;
    erase<table::letter_retries>(txn, {bot, number});
  } else {
    number = ++row.letters;
    ++row.dead_letters;
  }
  dead_letter_row letter{turn.user,          index,      now,        attempts + 1, turn.cause,
                         std::move(payload), turn.error, turn.trace, turn.outside};
  letter.cause.letter = 0;
  if (turn.what == bot_turn::outcome::done) { // its cause is gone, and a later timer may have the same name and time
    letter.cause = {};
    letter.payload.clear();
    letter.outside.clear();
  }
  // The letters of an erased person are deleted. Stored data: logs below level 3.
  if (find_level(txn) >= level_of_journals && turn.cause.mail.answers && is_erased(txn, turn.user))
    letter = {id_of_actor(erased_person),           index, now, 1, letter.cause, {},
              std::string{answer_for_erased_error}, {},    {}};
  put<table::dead_letters>(txn, {bot, number}, letter);
  // Stored data: logs below level 4.
  if (find_level(txn) >= level_of_spans)
    write_invocation_status(txn, {bot, letter.user, number}, status_of_dead_letter(turn));
  if (turn.letter)
    replace_terms(txn, bot, number, *turn.letter);
  return number;
}

void write_anonymous_report(write_txn& txn, log_index index, wall_ms now, const permalink& bot,
                            std::string_view error) {
  auto row = find_bot(txn, bot).value();
  bot_turn turn;
  turn.user = id_of_actor(erased_person);
  turn.now = now;
  turn.what = bot_turn::outcome::done;
  turn.error = error;
  turn.letter = {letter_kind::report, turn.user};
  write_letter(txn, index, now, bot, row, turn, 0, {});
  put<table::bots>(txn, {bot}, row);
}

std::string cancellation_key_of_letter(std::uint64_t number) {
  return std::string{letter_cancellation_rows} + std::to_string(number);
}

void erase_cancellations_without_letter(write_txn& txn, const permalink& bot, const bot_turn& turn) {
  for (const auto& row : turn.rows) {
    if (!row.key.starts_with(letter_cancellation_rows) || !is_key_of_node(row.key))
      continue;
    std::uint64_t number = 0;
    std::from_chars(row.key.data() + letter_cancellation_rows.size(), row.key.data() + row.key.size(), number);
    if (!find_dead_letter(txn, bot, number))
      erase_actor_row(txn, {bot, turn.user, row.key});
  }
}

std::optional<open_call> find_open_signal(const read_txn& txn, const permalink& bot, std::uint64_t number) {
  const auto terms = find_letter_terms(txn, bot, number);
  if (!terms || terms->terms.what != letter_kind::turn)
    return std::nullopt;
  const auto letter = get<table::dead_letters>(txn, {bot, number}).value();
  const auto mail = get<table::mail>(txn, {bot, letter.cause.mail});
  const bool has_waited = find_invocation_of_letter(txn, bot, letter.user, number).value_or(invocation_row{}).steps > 0;
  if (!has_waited || !mail || mail->head.what != mail_head::kind::call)
    return std::nullopt;
  return open_call{mail->from_bot, mail->from, mail->head.call};
}

std::vector<std::uint64_t> find_letters_of(const read_txn& txn, const bot_user_key& conversation) {
  std::vector<std::uint64_t> out;
  const auto& bot = conversation.bot;
  // Stored data: below feature level 4, letters have no status.
  if (find_level(txn) < level_of_spans) {
    for (const auto& letter : read_dead_letters(txn, bot, 0, SIZE_MAX))
      if (letter.row.user == conversation.user)
        out.push_back(letter.number);
    return out;
  }
  scan<table::invocation_states>(
      txn, encode_key(invocation_key{bot, conversation.user, 1}),
      [&, rows = txn.rows_so_far()](const invocation_key& key, const invocation_status&) {
        const bool is_wanted = key.bot == bot && key.user == conversation.user;
        // The retry of a letter whose person was erased has moved it to another conversation.
        if (is_wanted && find_dead_letter(txn, bot, key.letter).value_or(dead_letter_row{}).user == key.user)
          out.push_back(key.letter);
        txn.forget_rows(rows);
        return is_wanted;
      });
  return out;
}

void forget_letter(write_txn& txn, const permalink& bot, bot_row& row, std::uint64_t number) {
  if (const auto letter = get<table::dead_letters>(txn, {bot, number}))
    erase_cause(txn, bot, *letter);
  erase_letter_rows(txn, bot, row, number);
}

void rest_letter(write_txn& txn, const permalink& bot, bot_row& row, charter_row& charter, std::uint64_t number) {
  // Stored data: early logs, whose bots were started with rules 0, keep all letters too.
  if (charter.rules == 0 || find_level(txn) >= level_of_outcomes)
    return;
  put<table::resting_letters>(txn, {bot, number}, {});
  if (++charter.resting_letters <= dead_letters_at_rest_max)
    return;
  const auto oldest = decode_key<table::resting_letters>(
      txn.at_or_after(table::resting_letters::ref, encode_key(bot_number_key{bot, 0})).value());
  wake_letter(txn, bot, charter, oldest.number);
  forget_letter(txn, bot, row, oldest.number);
  ++charter.letters_dropped;
}

void wake_letter(write_txn& txn, const permalink& bot, charter_row& charter, std::uint64_t number) {
  if (erase<table::resting_letters>(txn, {bot, number}))
    --charter.resting_letters;
}

ec retry_letter(write_txn& txn, const bot_order_given& order, bot_row& row, charter_row& charter) {
  const auto letter = get<table::dead_letters>(txn, {order.bot, order.number});
  auto terms = find_letter_terms(txn, order.bot, order.number);
  if (!letter || (terms && terms->terms.what == letter_kind::report))
    return ec::not_found;
  if (terms && terms->terms.what == letter_kind::step) {
    release_step(txn, order.bot, *letter, true);
    erase_letter_rows(txn, order.bot, row, order.number);
    put<table::bots>(txn, {order.bot}, row);
    return ec::ok;
  }
  // The runner may have begun the retry that was ordered before, and its turn must match the mode.
  if (terms && terms->mode != retry_mode::cancel && !get<table::letter_retries>(txn, {order.bot, order.number})) {
    terms->mode = static_cast<retry_mode>(order.step);
    put<table::terms_of_letters>(txn, {order.bot, order.number}, *terms);
  }
  put<table::letter_retries>(txn, {order.bot, order.number}, {});
  wake_letter(txn, order.bot, charter, order.number);
  return ec::ok;
}

ec drop_letter(write_txn& txn, log_index index, const bot_order_given& order, bot_row& row, charter_row& charter) {
  const auto letter = get<table::dead_letters>(txn, {order.bot, order.number});
  if (!letter)
    return ec::not_found;
  const auto terms = find_letter_terms(txn, order.bot, order.number).value_or(letter_terms_row{}).terms;
  const auto signal = find_open_signal(txn, order.bot, order.number);
  wake_letter(txn, order.bot, charter, order.number);
  if (terms.what == letter_kind::step)
    release_step(txn, order.bot, *letter, false);
  else
    erase_cause(txn, order.bot, *letter);
  erase_letter_rows(txn, order.bot, row, order.number);
  if (terms.owes_answer())
    refuse_waiting_caller(txn, {index, 0, true}, order.bot, *letter, terms.call);
  if (signal)
    refuse_waiting_caller(txn, {index, 1, true}, order.bot, *letter, *signal);
  leave_letter(txn, {order.bot, letter->user}, order.number);
  return ec::ok;
}

void go_on_behind(conversation_row& row, std::uint64_t letter) {
  if (row.letter != letter)
    return;
  row.letter = 0;
  if (row.status == conversation_status::stopped)
    row.status = conversation_status::running;
}

} // namespace signet::storage
