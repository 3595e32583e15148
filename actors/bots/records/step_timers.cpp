#include "actors/bots/records/step_timers.hpp"

#include "messages/envelope/labels.hpp"

#include <cassert>

namespace signet {

bot_timer attempt_timer(const step_id& step, const stored_attempt& attempt, wall_ms due) {
  const auto& [wanted, failures, first_failure] = attempt.progress;
  bytes raw;
  append_u64(raw, wanted.timeout_ms);
  append_u32(raw, wanted.attempts);
  append_u64(raw, wanted.retry_ms);
  append_u32(raw, failures);
  append_u64(raw, value(first_failure));
  raw.push_back(attempt.crashes);
  if (attempt.company != step_company::other_steps)
    raw.push_back(static_cast<std::uint8_t>(attempt.company));
  return {timers::step_attempt{step}, due, std::move(raw)};
}

std::optional<stored_attempt> decode_attempt(const step_id& step, bytes_view payload) {
  storage::reader in{payload};
  stored_attempt out{{{step.index, in.u64(), in.u32(), in.u64()}, in.u32(), in.as<wall_ms>()}, in.u8()};
  if (!in.done())
    out.company = static_cast<step_company>(in.u8());
  return storage::whole(in, std::move(out));
}

bot_row_change step_note_row(const timer_name& timer, const permalink& about, const step_note& note) {
  auto raw = encode_origin({});
  for (const auto* text : {&note.name, &note.error, &note.trace})
    storage::append_field(raw, as_bytes(*text));
  return {timer.origin_key(), about, {false, std::move(raw)}};
}

step_note find_step_note(const timer_name& timer, const row_scan& rows) {
  const auto raw = find_row(timer.origin_key(), rows).value_or(bytes{});
  storage::reader in{raw};
  read_origin(in);
  return {storage::text_field(in), storage::text_field(in), storage::text_field(in)};
}

step_note find_note_of_awaited_step(const timer_name& timer, const storage::invocation_row& suspended,
                                    const row_scan& rows) {
  auto out = find_step_note(timer, rows);
  if (suspended.steps > timer.step().wait)
    if (auto last = find_journal_entry(suspended.id, suspended.steps - 1, rows); last && !last->step_name.empty())
      out.name = std::move(last->step_name);
  return out;
}

void record_step_outcome(const bots::actor_mail& outcome, const permalink& about, bot_turn& turn) {
  auto raw = encode_origin({turn.now, {}});
  raw.push_back(outcome.kind == bots::mail_kind::refusal ? 1 : 0);
  storage::append_field(raw, as_bytes(outcome.type));
  append(raw, outcome.body);
  const timer_name name = timers::step_outcome{turn.cause.timer.step()};
  turn.timers.push_back({name, turn.now, {}});
  turn.rows.push_back({name.origin_key(), about, {false, std::move(raw)}});
}

std::optional<bots::turn_request> find_continued_request(const bot_turn& continued) {
  assert(continued.continues_step());
  auto entry = journal_entry_in(continued, continued.cause.timer.step().invocation);
  auto* request = entry ? std::get_if<bots::turn_request>(&entry->request) : nullptr;
  const bool has_outcome = request != nullptr && std::holds_alternative<bots::actor_mail>(request->cause);
  return has_outcome ? std::optional{std::move(*request)} : std::nullopt;
}

bot_turn without_continuation(const bot_turn& continued) {
  bot_turn out;
  out.user = continued.user;
  out.number = continued.number;
  out.cause = continued.cause;
  out.release = continued.release;
  out.now = continued.now;
  out.seed = seed_without_handler;
  out.span = continued.span;
  if (out.span) {
    auto& id = out.span->context.span;
    id = span_id::from(hash(label::actor, id.view()).view().first(span_id::size)).value();
    out.span->what = turn_span::role::step;
    out.span->wait = invocation_state::running;
    out.span->ended = std::max(out.span->started, continued.now);
  }
  const auto entry = std::ranges::find_if(continued.rows, [&](const bot_row_change& row) {
    return is_journal_step(row.key, continued.cause.timer.step().invocation);
  });
  const auto request = find_continued_request(continued);
  const auto outcome = request ? std::get<bots::actor_mail>(request->cause) : bots::actor_mail{bots::mail_kind::answer};
  record_step_outcome(outcome, entry == continued.rows.end() ? permalink{} : entry->about, out);
  return out;
}

bots::actor_mail find_step_outcome(const timer_name& timer, const row_scan& rows) {
  const auto raw = find_row(timer.origin_key(), rows).value_or(bytes{});
  storage::reader in{raw};
  read_origin(in);
  return {.kind = in.flag() ? bots::mail_kind::refusal : bots::mail_kind::answer,
          .actor = std::string{bots::step_sender} + std::to_string(timer.step().index),
          .type = storage::text_field(in),
          .body = to_bytes(in.rest())};
}

} // namespace signet
