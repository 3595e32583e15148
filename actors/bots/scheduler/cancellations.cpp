#include "actors/bots/scheduler/cancellations.hpp"

#include "actors/bots/records/delayed_tells.hpp"
#include "actors/bots/records/mail_content.hpp"
#include "storage/views/letters.hpp"
#include "storage/views/level.hpp"

namespace signet {
namespace {

/// Followed by the id of the canceller, a space and the number of the call. The value is the place of the cancellation.
constexpr std::string_view row_prefix = "!c";
constexpr std::size_t removals_max = 512; ///< of delayed tells in one turn

std::string row_key(const bots::actor_mail& sender, std::uint64_t call) {
  return std::string{row_prefix} + sender_id(sender) + " " + std::to_string(call);
}

std::optional<mail_place> find_cancellation(const std::string& key, const row_scan& rows) {
  const auto raw = find_row(key, rows);
  if (!raw)
    return std::nullopt;
  storage::reader in{*raw};
  return read_place(in);
}

void send_marker(const scheduler_context& context, conversation_queue& queue, const std::string& key, bot_turn& turn) {
  const mail_content content{
      .type = "text", .body = to_bytes(as_bytes(key)), .id = extend_path("marker", key), .cancels = true};
  turn.mail.push_back({context.standing.id, queue.find(turn.user)->party.actor, {}, encode_mail(content)});
}

} // namespace

bool cancels(const bots::actor_mail& cancel, const mail_place& place, const invocation_origin& origin) {
  return !origin.was_cancelled && origin.place < place && origin.mail.bot == cancel.bot &&
         origin.mail.actor == cancel.actor && (cancel.call == 0 || cancel.call == origin.mail.call);
}

std::optional<invocation_origin> find_origin_of_letter(scheduler_context& context, const permalink& user,
                                                       std::uint64_t letter) {
  const row_scan rows = [&](const std::string& from, const auto& visit) { context.reads.rows(user, from, visit); };
  if (const auto invocation = context.reads.invocation_of(user, letter); invocation && invocation->steps > 0) {
    auto origin = find_stored_origin(invocation->id, rows);
    return origin ? origin
                  : load_journal({context.standing.id, user, {}}, {.id = invocation->id, .steps = 1}, rows).origin;
  }
  auto cause = context.reads.letter(letter).cause;
  if (cause.what != bot_cause::kind::mail || cause.mail.answers)
    return std::nullopt;
  cause.letter = letter;
  return invocation_origin{std::get<bots::actor_mail>(context.reads.content_of(user, cause, false).what), cause.mail};
}

void keep_cancellation_for_letters(scheduler_context& context, const bots::turn_cause& cause, bot_turn& turn) {
  const auto* cancel = std::get_if<bots::actor_mail>(&cause);
  if (cancel == nullptr || !cancel->cancels || turn.cause.letter != 0 ||
      context.reads.level() < storage::level_of_outcomes)
    return;
  const auto is_cancelled = [&](std::uint64_t letter) {
    if (turn.cause.timer.is<timers::cancellation>())
      return context.reads.invocation_of(turn.user, letter).value_or(storage::invocation_row{}).id == cancel->call;
    const auto origin = find_origin_of_letter(context, turn.user, letter);
    return origin && cancels(*cancel, turn.cause.mail, *origin);
  };
  for (const auto letter : context.reads.letters_of(turn.user))
    if (turn.rows.size() < removals_max && is_cancelled(letter))
      turn.rows.push_back({storage::cancellation_key_of_letter(letter), {}, {false, bytes(1)}});
}

bot_timer cancellation_timer(std::uint64_t invocation) {
  return {timers::cancellation{}, wall_ms{invocation}, to_bytes(as_bytes(std::to_string(invocation)))};
}

bool defers_cancellation(const loaded_conversation& where, const turn_in_progress& what) {
  const auto& inputs = *what.inputs;
  const auto* mail = std::get_if<bots::actor_mail>(&inputs.content.what);
  const bool is_first_attempt = what.turn.cause.letter == 0 && !where.is_bound();
  return what.turn.marks.resumes && mail != nullptr && mail->cancels && is_first_attempt &&
         inputs.invocation->is_shielded && !inputs.content.is_forced && where.party.status.killed == 0;
}

bool was_cancelled(conversation_queue& queue, const permalink& user, const bots::actor_mail& mail,
                   const mail_place& place) {
  auto& has_any = queue.find(user)->may_have_cancellations;
  if (!std::exchange(has_any, false))
    return false;
  const auto rows = queue.rows_of(user);
  rows(std::string{row_prefix}, [&](const bot_row_change& row) {
    has_any = row.key.starts_with(row_prefix) && is_key_of_node(row.key);
    return false;
  });
  const auto is_named = [&](std::uint64_t call) { return place < find_cancellation(row_key(mail, call), rows); };
  return has_any && (is_named(0) || (mail.kind == bots::mail_kind::call && is_named(mail.call)));
}

void note_cancellation(scheduler_context& context, conversation_queue& queue, const bots::turn_cause& cause,
                       bot_turn& turn) {
  const auto* cancel = std::get_if<bots::actor_mail>(&cause);
  if (cancel == nullptr || !cancel->cancels || !turn.cause.mail.answers || turn.cause.letter != 0 ||
      queue.find(turn.user)->party.actor.empty())
    return;
  const auto& place = turn.cause.mail;
  const auto oldest = context.reads.mailbox(turn.user, {}, 1);
  const bool has_earlier_mail = !oldest.empty() && oldest.front() < place;
  if (!has_earlier_mail &&
      (cancel->call != 0 || find_parked_tells(sender_id(*cancel), place, 1, queue.rows_of(turn.user)).empty()))
    return;
  const auto key = row_key(*cancel, cancel->call);
  bytes raw;
  append_place(raw, place);
  turn.rows.push_back({key, {}, {false, std::move(raw)}});
  queue.find(turn.user)->may_have_cancellations = true;
  send_marker(context, queue, key, turn);
}

void finish_cancellation(scheduler_context& context, conversation_queue& queue, const bots::actor_mail& marker,
                         bot_turn& turn) {
  const std::string key{as_text(marker.body)};
  const auto rows = queue.rows_of(turn.user);
  const auto place = find_cancellation(key, rows);
  if (!place || turn.cause.mail < *place) // a later cancellation has replaced the row, and has its own marker
    return;
  const auto space = key.find(' ');
  if (key.substr(space + 1) == "0")
    for (auto& timer :
         find_parked_tells(key.substr(row_prefix.size(), space - row_prefix.size()), *place, removals_max, rows)) {
      turn.rows.push_back({timer.origin_key(), {}, {}}); // the next marker may run before this turn is durable
      turn.timers.push_back({std::move(timer), {}, {}});
    }
  if (turn.timers.size() == removals_max)
    send_marker(context, queue, key, turn);
  else
    turn.rows.push_back({key, {}, {}});
}

} // namespace signet
