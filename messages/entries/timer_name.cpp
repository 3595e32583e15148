#include "messages/entries/timer_name.hpp"

#include "messages/entries/entries.hpp"

#include <cassert>

namespace signet {
namespace {

// Stored data. Each name of the node has one byte more than a program may use.
constexpr std::string_view wait_deadline_name = "signet:deadline of the call for which a suspended handler waits  ";
constexpr std::string_view question_timeout_name = "signet:deadline of the question for which a dialogue waits       ";
constexpr std::string_view cancellation_name = "signet:cancellation of a suspended invocation by an operator     ";
constexpr std::string_view program_deadline_name = "signet:call";
constexpr std::string_view callback_prefix = "signet:callback with the SHA-256 ";
constexpr std::string_view delayed_tell_prefix = "signet:t ";
constexpr std::string_view step_attempt_prefix = "signet:r ", step_outcome_prefix = "signet:o ";
constexpr std::string_view operator_call_prefix = "signet:t by an operator          ";
constexpr std::string_view edit_order_prefix = "signet:edit ordered:  ", call_order_prefix = "signet:call ordered:  ";
constexpr std::size_t step_id_bytes = 16, callback_hash_bytes = 16;

static_assert(stored_timer_name_bytes_max == bot_timer_name_bytes_max + 1);
static_assert(wait_deadline_name.size() == stored_timer_name_bytes_max);
static_assert(question_timeout_name.size() == stored_timer_name_bytes_max);
static_assert(cancellation_name.size() == stored_timer_name_bytes_max);
static_assert(callback_prefix.size() + 2 * callback_hash_bytes == stored_timer_name_bytes_max);
static_assert(delayed_tell_prefix.size() + delayed_tell_id_digits == stored_timer_name_bytes_max);
static_assert(operator_call_prefix.starts_with(delayed_tell_prefix) &&
              operator_call_prefix.size() + 32 == stored_timer_name_bytes_max);
static_assert(edit_order_prefix.size() == call_order_prefix.size() &&
              edit_order_prefix.size() + (4 * digest::size + 2) / 3 == stored_timer_name_bytes_max);

std::string encode_step_name(std::string_view prefix, const step_id& step) {
  bytes raw;
  append_u64(raw, step.invocation);
  append_u32(raw, step.wait);
  append_u32(raw, step.index);
  auto out = std::string{prefix} + to_hex(raw);
  out.resize(stored_timer_name_bytes_max, '0');
  return out;
}

step_id decode_step_name(std::string_view name) {
  const auto raw = from_hex(name.substr(step_attempt_prefix.size(), 2 * step_id_bytes)).value_or(bytes(step_id_bytes));
  return {read_u64(raw.data()), read_u32(&raw[8]), read_u32(&raw[12])};
}

timers::purpose decode_purpose(std::string_view name) {
  if (name == program_deadline_name)
    return timers::program_deadline{};
  if (name.size() != stored_timer_name_bytes_max)
    return timers::of_program{};
  if (name == wait_deadline_name)
    return timers::wait_deadline{};
  if (name == question_timeout_name)
    return timers::question_timeout{};
  if (name == cancellation_name)
    return timers::cancellation{};
  if (name.starts_with(callback_prefix))
    return timers::callback_expiry{};
  if (name.starts_with(delayed_tell_prefix))
    return timers::delayed_tell{};
  if (name.starts_with(step_attempt_prefix))
    return timers::step_attempt{decode_step_name(name)};
  if (name.starts_with(step_outcome_prefix))
    return timers::step_outcome{decode_step_name(name)};
  if (name.starts_with(edit_order_prefix) || name.starts_with(call_order_prefix))
    if (const auto by = digest::from(from_base64url(name.substr(edit_order_prefix.size())).value_or(bytes{})))
      return timers::operator_order{*by, name.starts_with(call_order_prefix)};
  return timers::of_program{};
}

} // namespace

timer_name::timer_name(std::string stored) : stored_{std::move(stored)}, purpose_{decode_purpose(stored_)} {}
timer_name::timer_name(timers::program_deadline what) : stored_{program_deadline_name}, purpose_{what} {}
timer_name::timer_name(timers::wait_deadline what) : stored_{wait_deadline_name}, purpose_{what} {}
timer_name::timer_name(timers::question_timeout what) : stored_{question_timeout_name}, purpose_{what} {}
timer_name::timer_name(timers::cancellation what) : stored_{cancellation_name}, purpose_{what} {}

timer_name::timer_name(const timers::step_attempt& attempt)
    : stored_{encode_step_name(step_attempt_prefix, attempt.step)}, purpose_{attempt} {}

timer_name::timer_name(const timers::step_outcome& outcome)
    : stored_{encode_step_name(step_outcome_prefix, outcome.step)}, purpose_{outcome} {}

timer_name::timer_name(const timers::operator_order& order)
    : stored_{std::string{order.is_call ? call_order_prefix : edit_order_prefix} + to_base64url(order.by.view())},
      purpose_{order} {}

timer_name timer_name::of_callback(bytes_view hashed_token) {
  return std::string{callback_prefix} + to_hex(hashed_token.first(callback_hash_bytes));
}

timer_name timer_name::of_delayed_tell(std::string_view id) {
  assert(id.size() == delayed_tell_id_digits);
  return std::string{delayed_tell_prefix}.append(id);
}

timer_name timer_name::of_operator_call(std::string_view id) {
  assert(operator_call_prefix.size() + id.size() == stored_timer_name_bytes_max);
  return std::string{operator_call_prefix}.append(id);
}

bool timer_name::is_operator_call() const {
  return is<timers::delayed_tell>() && stored_.starts_with(operator_call_prefix);
}

bool timer_name::is_valid() const {
  return !stored_.empty() && (stored_.size() <= bot_timer_name_bytes_max || !is<timers::of_program>());
}

step_id timer_name::step() const {
  const auto* attempt = std::get_if<timers::step_attempt>(&purpose_);
  return attempt != nullptr ? attempt->step : std::get<timers::step_outcome>(purpose_).step;
}

std::string timer_name::origin_key(wall_ms due) const {
  if (is<timers::delayed_tell>())
    return std::string{delayed_tell_rows} + stored_.substr(delayed_tell_prefix.size());
  if (is_of_step())
    return "!s" + stored_.substr(stored_.find(':') + 1);
  return "!t" + to_string(due) + " " + to_hex(as_bytes(stored_));
}

} // namespace signet
