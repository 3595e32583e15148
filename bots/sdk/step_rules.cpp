#include "step_rules.hpp"

#include "json_fields.hpp"

#include <algorithm>
#include <cassert>
#include <set>

namespace signet::bots {
namespace {

/// Leaves room in the payload for at least one callee.
constexpr std::size_t wait_details_bytes_max = timer_payload_bytes_max - 512;

bool has_default_policy(const step_wanted& wanted) { return wanted.retry_ms == 0 && wanted.attempts == 0; }

bool has_attempts_left(const step_progress& step, wall_ms now, std::uint64_t default_retry_ms) {
  const auto& wanted = step.wanted;
  const auto retry_ms = has_default_policy(wanted) ? default_retry_ms : wanted.retry_ms;
  const auto passed_ms = value(std::max(now, step.first_failure)) - value(step.first_failure);
  return (wanted.attempts == 0 || step.failures < wanted.attempts) && (retry_ms == 0 || passed_ms < retry_ms);
}

/// Of the lines that the node stores for the signals of a wait: see actors/bots/records/blocking_wait.cpp.
std::size_t size_of_wait_details(const journal_update& update) {
  constexpr std::size_t line_overhead = 7;
  auto out = line_overhead;
  for (const auto& type : update.signals)
    out += line_overhead + type.size();
  for (const auto& bot : update.senders)
    out += update.signals.empty() ? 0 : line_overhead + bot.size();
  return out;
}

bool is_name_on_one_line(const std::string& name) {
  return !name.empty() && name.size() <= message_type_bytes_max && name.find('\n') == std::string::npos;
}

} // namespace

std::optional<actor_mail> count_attempt(step_progress& step, const turn_result& result, bool has_timed_out, wall_ms now,
                                        std::uint64_t default_retry_ms) {
  actor_mail out{.kind = mail_kind::refusal, .actor = std::string{step_sender} + std::to_string(step.wanted.index)};
  if (is_outcome(result)) {
    out.kind = result.mail.front().kind;
    out.type = result.mail.front().type;
    out.body = result.mail.front().body;
    return out;
  }
  if (step.failures++ == 0)
    step.first_failure = now;
  if (result.error && result.rule.attempts != 1 && has_attempts_left(step, now, default_retry_ms))
    return std::nullopt;
  out.type = has_timed_out ? step_late_type : step_failed_type;
  out.body = to_bytes(as_bytes(result.error.value_or("its result has no answer, refusal or error")));
  return out;
}

bool waits_for_operator(const step_progress& given_up, const turn_result& result) {
  return has_default_policy(given_up.wanted) && result.error && result.rule.attempts != 1;
}

bool is_outcome(const turn_result& of_step) {
  return !of_step.error && of_step.mail.size() == 1 && of_step.mail.front().answers();
}

turn_request continuation_of(turn_request then, const turn_result& of_step) {
  assert(is_outcome(of_step));
  const auto& outcome = of_step.mail.front();
  auto& mail = std::get<actor_mail>(then.cause);
  mail.kind = outcome.kind;
  mail.type = outcome.type;
  mail.body = outcome.body;
  then.now = wall_ms{value(then.now) + of_step.continued_ms.value()};
  return then;
}

std::optional<std::string> check_steps_and_signals(const journal_update& update) {
  if (update.steps.empty() && update.signals.empty())
    return std::nullopt;
  if (!update.blocks || !update.resumable)
    return R"(a wait with steps or signals must set "blocks" and "resumable")";
  std::set<std::uint32_t> indexes;
  for (const auto& step : update.steps)
    if (!indexes.insert(step.index).second || indexes.size() > turn_waits_max)
      return "a turn starts a step twice, or more than " + std::to_string(turn_waits_max) + " steps";
  if (!std::ranges::all_of(update.signals, is_name_on_one_line) ||
      !std::ranges::all_of(update.senders, is_name_on_one_line))
    return "the type of a signal must be one line of 1 to " + std::to_string(message_type_bytes_max) + " bytes";
  if (size_of_wait_details(update) > wait_details_bytes_max)
    return "a wait has too many different types of signals; use one type, and put the difference into the content";
  return std::nullopt;
}

actor_mail as_signal(actor_mail mail, std::uint64_t wait_turn) {
  mail.from = {std::exchange(mail.bot, {}), std::exchange(mail.actor, std::string{signal_sender}),
               mail.kind == mail_kind::call ? mail.call : 0};
  mail.kind = mail_kind::answer;
  mail.call = wait_turn;
  mail.deadline = {};
  return mail;
}

actor_mail receipt_of_signal(const actor_mail& call) {
  return {.kind = mail_kind::answer, .bot = call.bot, .actor = call.actor, .call = call.call, .type = "text"};
}

std::string progress_line(std::uint64_t id, std::string_view text) {
  return json{{"id", id}, {"progress", text}}.dump(-1, ' ', false, json::error_handler_t::replace);
}

std::optional<std::string> read_progress(std::string_view line) try {
  if (line.find("\"progress\"") == std::string_view::npos)
    return std::nullopt;
  const auto object = parse_object(line, 8 * progress_bytes_max);
  const auto* text = json_fields{object, "result"}.find_text("progress");
  return text != nullptr && text->size() <= progress_bytes_max ? std::optional{*text} : std::nullopt;
} catch (const std::invalid_argument&) {
  return std::nullopt;
}

} // namespace signet::bots
