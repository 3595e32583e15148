#include "actors/bots/records/step_timers.hpp"

#include <cassert>

namespace signet {
namespace {

constexpr std::size_t step_id_digits = 32;

std::string step_timer_name(std::string_view prefix, const step_id& step) {
  bytes raw;
  append_u64(raw, step.invocation);
  append_u32(raw, step.wait);
  append_u32(raw, step.index);
  auto out = std::string{prefix} + to_hex(raw);
  out.resize(deadline_timer.size(), '0');
  return out;
}

} // namespace

step_id step_of_timer(std::string_view name) {
  assert(is_step_timer(name));
  const auto raw = from_hex(name.substr(step_attempt_timer.size(), step_id_digits)).value_or(bytes{});
  storage::reader in{raw};
  return {in.u64(), in.u32(), in.u32()};
}

bot_timer attempt_timer(const step_id& step, const stored_attempt& attempt, wall_ms due) {
  const auto& [wanted, failures, first_failure] = attempt.progress;
  bytes raw;
  append_u64(raw, wanted.timeout_ms);
  append_u32(raw, wanted.attempts);
  append_u64(raw, wanted.retry_ms);
  append_u32(raw, failures);
  append_u64(raw, value(first_failure));
  raw.push_back(attempt.crashes);
  return {step_timer_name(step_attempt_timer, step), due, std::move(raw)};
}

std::optional<stored_attempt> decode_attempt(const step_id& step, bytes_view payload) {
  storage::reader in{payload};
  return storage::whole(
      in, stored_attempt{{{step.index, in.u64(), in.u32(), in.u64()}, in.u32(), in.as<wall_ms>()}, in.u8()});
}

bot_row_change step_note_row(std::string_view timer, const permalink& about, const step_note& note) {
  auto raw = encode_origin({});
  for (const auto* text : {&note.name, &note.error, &note.trace})
    storage::append_field(raw, as_bytes(*text));
  return {timer_origin_key(timer, {}), about, {false, std::move(raw)}};
}

step_note decode_step_note(bytes_view raw) {
  storage::reader in{raw};
  read_origin(in);
  return {storage::text_field(in), storage::text_field(in), storage::text_field(in)};
}

step_note find_step_note(std::string_view timer, const row_scan& rows) {
  return decode_step_note(find_row(timer_origin_key(timer, {}), rows).value_or(bytes{}));
}

void record_step_outcome(const bots::actor_mail& outcome, const permalink& about, bot_turn& turn) {
  auto raw = encode_origin({turn.now, {}});
  raw.push_back(outcome.kind == bots::mail_kind::refusal ? 1 : 0);
  storage::append_field(raw, as_bytes(outcome.type));
  append(raw, outcome.body);
  const auto name = step_timer_name(step_outcome_timer, step_of_timer(turn.cause.timer));
  turn.timers.push_back({name, turn.now, {}});
  turn.rows.push_back({timer_origin_key(name, turn.now), about, {false, std::move(raw)}});
}

bots::actor_mail find_step_outcome(std::string_view timer, const row_scan& rows) {
  const auto raw = find_row(timer_origin_key(timer, {}), rows).value_or(bytes{});
  storage::reader in{raw};
  read_origin(in);
  return {.kind = in.flag() ? bots::mail_kind::refusal : bots::mail_kind::answer,
          .actor = std::string{bots::step_sender} + std::to_string(step_of_timer(timer).index),
          .type = storage::text_field(in),
          .body = to_bytes(in.rest())};
}

} // namespace signet
