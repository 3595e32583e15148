#include "actors/admin/letter_orders.hpp"

#include "actors/admin/invocation_queries.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/callers.hpp"
#include "actors/bots/stored_bot.hpp"
#include "invocation_rules.hpp"
#include "messages/util/hooks.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/letters.hpp"

namespace signet {
namespace {

using order_kind = bot_order_given::kind;

/// Stored data: a letter from below feature level 5 is a failed turn.
letter_terms terms_or_default(const storage::read_txn& txn, const permalink& bot, std::uint64_t letter) {
  return storage::find_letter_terms(txn, bot, letter).value_or(storage::letter_terms_row{}).terms;
}

storage::invocation_row invocation_of_letter(const storage::read_txn& txn, const permalink& bot,
                                             const storage::dead_letter_found& letter) {
  return storage::find_invocation_of_letter(txn, bot, letter.row.user, letter.number)
      .value_or(storage::invocation_row{});
}

row_scan rows_of_letter(const storage::read_txn& txn, const permalink& bot, const storage::dead_letter_found& letter) {
  return [&txn, bot, user = letter.row.user](const std::string& from, const auto& visit) {
    storage::scan_actor_rows(txn, {bot, user, from}, visit);
  };
}

bool was_started_by_call(const storage::read_txn& txn, const permalink& bot, const storage::dead_letter_found& letter) {
  if (const auto invocation = invocation_of_letter(txn, bot, letter); invocation.steps > 0) {
    const auto origin = find_stored_origin(invocation.id, rows_of_letter(txn, bot, letter));
    return origin && origin->mail.kind == bots::mail_kind::call;
  }
  const auto mail = storage::get<storage::table::mail>(txn, {bot, letter.row.cause.mail});
  return mail && mail->head.what == mail_head::kind::call;
}

/// Whether the failed turn has begun an effect or a request.
bool has_acted_in_last_turn(const storage::read_txn& txn, const permalink& bot,
                            const storage::dead_letter_found& letter) {
  const auto prefix = checkpoint_prefix(invocation_of_letter(txn, bot, letter).id);
  bool has_checkpoint = false;
  rows_of_letter(txn, bot, letter)(prefix, [&](const bot_row_change& row) {
    has_checkpoint = row.key.starts_with(prefix);
    return false;
  });
  return has_checkpoint || std::ranges::any_of(letter.row.outside, bots::is_external, &bot_outside_call::name);
}

std::optional<std::string> find_cancel_error(const storage::read_txn& txn, const permalink& bot,
                                             const storage::dead_letter_found& letter) {
  const auto terms = storage::find_letter_terms(txn, bot, letter.number);
  const auto invocation = invocation_of_letter(txn, bot, letter);
  if (!terms)
    return "it has failed below feature level 5";
  if (terms->terms.what == letter_kind::step)
    return "its handler still waits for the step, so cancel that actor or conversation";
  if (invocation.steps == 0 || !invocation.calls)
    return "it has failed before its first wait, or at the answer to a question; drop it instead";
  if (invocation.is_shielded || terms->terms.is_compensating)
    return "it may already be compensating; retry it instead";
  if (has_acted_in_last_turn(txn, bot, letter))
    return "its last turn has run an effect or a request, which the compensation would not know about";
  return std::nullopt;
}

/// A step runs on the release of its invocation, so that is moved first.
result<std::vector<bot_order_given>> plan_retry_of_step(const release_check& with,
                                                        const storage::dead_letter_found& letter, bool is_forced) {
  std::vector<bot_order_given> out;
  const auto& user = letter.row.user;
  const auto waiting = storage::read_open_work(with.store.read(), with.bot, user).suspended;
  if (waiting && waiting->release != with.target) {
    if (const auto checked = is_forced ? status{} : with.check_move(user); !checked)
      return std::unexpected(checked.error());
    out.push_back({with.bot, order_kind::move, value(with.target), user});
  }
  out.push_back({with.bot, order_kind::retry, letter.number, {}});
  return out;
}

} // namespace

bool is_step_awaited(const storage::read_txn& txn, const permalink& bot, const storage::dead_letter_row& letter) {
  const auto party = read_party(txn, bot, letter.user);
  const auto step = letter.cause.timer.step();
  return party.work.suspended && party.work.suspended->id == step.invocation && party.awaited &&
         party.awaited->number == step.wait;
}

/// Dropping the letter would tell a handler that can still be resumed that its step has failed.
static std::string explain_unawaited_step(const storage::read_txn& txn, const permalink& bot,
                                          const storage::dead_letter_row& letter) {
  for (const auto number : storage::find_letters_of(txn, {bot, letter.user}))
    if (const auto held = storage::find_invocation_of_letter(txn, bot, letter.user, number);
        held && held->id == letter.cause.timer.step().invocation)
      return "its handler has failed since; first retry or cancel letter " + std::to_string(number);
  return "its handler no longer waits for the step; drop this letter";
}

caller_state find_caller_state(const storage::read_txn& txn, const permalink& bot,
                               const storage::dead_letter_found& letter) {
  const auto found = storage::find_letter_terms(txn, bot, letter.number);
  if (!found) // Stored data: below feature level 5, the caller of every dead letter has had a refusal.
    return was_started_by_call(txn, bot, letter) ? caller_state::moved_on : caller_state::none;
  if (!found->terms.has_call())
    return caller_state::none;
  return found->terms.owes_answer() && is_call_awaited(txn, found->terms.call) ? caller_state::waits
                                                                               : caller_state::moved_on;
}

std::optional<std::string> find_retry_error(const storage::environment& store, const permalink& bot,
                                            const storage::dead_letter_found& letter) {
  const auto kind = terms_or_default(store.read(), bot, letter.number).what;
  if (kind == letter_kind::report || bots::is_rejection(letter.row.error))
    return letter.row.error;
  if (kind == letter_kind::step && !is_step_awaited(store.read(), bot, letter.row))
    return explain_unawaited_step(store.read(), bot, letter.row);
  if (letter.row.error == bots::killed_error && letter.row.cause.timer.is<timers::cancellation>())
    return "the kill has ended its wait; check what it has done, and drop this letter. A new request repeats its "
           "finished steps";
  if (kind == letter_kind::step || letter.row.cause.what == bot_cause::kind::sealed)
    return std::nullopt;
  auto cause = letter.row.cause;
  cause.letter = letter.number;
  auto content = stored_bot{store, bot, {}}.content_of(letter.row.user, cause, false);
  const auto txn = store.read();
  const auto invocation = invocation_of_letter(txn, bot, letter);
  const bool has_journal = invocation.steps > 0;
  const auto steps = stored_journal(txn, bot, letter.row.user, invocation).steps;
  if (has_journal && is_tell_or_call(cause))
    content.what = bots::as_signal(std::get<bots::actor_mail>(content.what), 0);
  const auto start =
      bots::decide_turn_start(content.what, {.is_retry = true,
                                             .is_deadline = has_journal && cause.timer.is<timers::wait_deadline>(),
                                             .has_journal = has_journal,
                                             .last_step = steps.empty() ? nullptr : &steps.back(),
                                             .is_cancelled = has_journal});
  return start.what == bots::turn_start::kind::is_rejected ? std::optional{std::string{start.error}} : std::nullopt;
}

std::optional<std::string> find_need_for_force(const storage::environment& store, const permalink& bot,
                                               const storage::dead_letter_found& letter) {
  const auto txn = store.read();
  if (find_caller_state(txn, bot, letter) != caller_state::moved_on ||
      terms_or_default(txn, bot, letter.number).is_compensating || SIGNET_BUG("RETRY_AFTER_UNDO"))
    return std::nullopt;
  const auto name = storage::find_bot(txn, bot).value().name, number = std::to_string(letter.number);
  const auto advice = find_cancel_error(txn, bot, letter)
                          ? "drop it with signet bot drop " + name + " " + number
                          : "let it compensate with signet bot cancel " + name + " --letter " + number;
  return "its caller has moved on, and may have undone this call; " + advice + ", or run it anyway with --force";
}

admin::invocations::letter_choices find_letter_choices(const storage::environment& store, const permalink& bot,
                                                       const storage::dead_letter_found& letter) {
  constexpr std::array kinds{"turn", "uncaught", "step", "report"};
  const auto retry_error = find_retry_error(store, bot, letter);
  const auto needs_force = retry_error ? std::nullopt : find_need_for_force(store, bot, letter);
  const auto txn = store.read();
  return {.kind = kinds.at(static_cast<std::size_t>(terms_or_default(txn, bot, letter.number).what)),
          .can_retry = !retry_error,
          .retry_error = retry_error == letter.row.error ? std::nullopt : retry_error,
          .caller_waits = find_caller_state(txn, bot, letter) == caller_state::waits,
          .needs_force = needs_force,
          .can_cancel = !retry_error && !find_cancel_error(txn, bot, letter)};
}

result<std::vector<bot_order_given>> plan_retry(const release_check& with, const storage::dead_letter_found& letter,
                                                const retry_request& asked) {
  auto error = find_retry_error(with.store, with.bot, letter);
  if (!error && asked.cancels)
    error = find_cancel_error(with.store.read(), with.bot, letter);
  if (error)
    return fail(ec::configuration, *error);
  if (letter.row.cause.timer.is<timers::step_attempt>())
    return plan_retry_of_step(with, letter, asked.is_forced);
  if (const auto why =
          asked.cancels || asked.is_forced ? std::nullopt : find_need_for_force(with.store, with.bot, letter))
    return fail(ec::not_authorized, *why);
  if (const auto checked = asked.is_forced ? status{} : with.check_retry(letter); !checked)
    return std::unexpected(checked.error());
  const auto mode = asked.cancels ? retry_mode::cancel : asked.is_forced ? retry_mode::forced : retry_mode::plain;
  return std::vector<bot_order_given>{
      {with.bot, order_kind::retry, letter.number, {}, static_cast<std::uint64_t>(mode)}};
}

bot_order_given plan_drop(const storage::read_txn& txn, const permalink& bot, std::uint64_t letter) {
  const auto call = terms_or_default(txn, bot, letter).call;
  const auto signal = storage::find_open_signal(txn, bot, letter);
  const auto to_wake = signal && signal->bot != bot ? signal->bot : call.bot;
  return {bot, order_kind::drop, letter, to_wake, call.number}; // a replay of the caller needs the number
}

} // namespace signet
