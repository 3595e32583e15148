#include "invocation_rules.hpp"

#include "actor_rules.hpp"
#include "signet/turn_json.hpp"
#include "step_rules.hpp"

#include <algorithm>
#include <array>

namespace signet::bots {
namespace {

using start = turn_start::kind;

constexpr std::string_view deleted_message_type = "signet.gone";
constexpr std::string_view erased_mail_error =
    "the content of this mail was erased with its person, so no handler can run; drop this letter";
constexpr std::string_view deleted_message_error = "this message was deleted, so no handler can run; drop this letter";
constexpr std::string_view deleted_journal_error =
    "the journal of this handler was deleted by erasure or retention, so it cannot continue; check what it has done, "
    "then drop this letter";
/// Written by the node's storage, which the SDK does not include. A unit test compares the two texts.
constexpr std::string_view erased_caller_error =
    "a call has succeeded after its caller was erased, so the rest of the calling handler did not run; check the "
    "result, then drop this letter";

/// A handler that waits for one call takes any answer for it, and another bot can guess the number of that call.
bool answers_wait(const actor_mail& answer, const journal_step& step, std::uint64_t turn) {
  const bool is_from_stranger =
      !answer.bot.empty() && names_callee(step.awaits) && !step.awaits.starts_with(answer.bot + "/");
  return turn == turn_of_call(answer.call) && !is_from_stranger;
}

turn_start decide_answer_start(const actor_mail& answer, const turn_situation& now) {
  const bool is_awaited =
      now.is_retry ||
      (now.is_calling && (now.last_step == nullptr || answers_wait(answer, *now.last_step, now.last_number)));
  if (!is_awaited)
    return answer.kind == mail_kind::answer && !now.follows_retry && (answer.call & call_is_optional) == 0
               ? turn_start{start::is_late, late_answer_error}
               : turn_start{start::is_skipped};
  if (!now.has_journal)
    return {start::runs};
  if (now.last_step == nullptr)
    return {start::is_rejected, deleted_journal_error};
  return answer.type.empty() && answer.kind == mail_kind::answer ? turn_start{start::is_rejected, erased_mail_error}
                                                                 : turn_start{start::resumes};
}

turn_start decide_cancellation_start(const turn_situation& now) {
  if (now.is_cancelled && now.last_step != nullptr)
    return {start::resumes};
  return now.is_cancelled && (now.is_calling || now.is_retry) ? turn_start{start::is_rejected, deleted_journal_error}
                                                              : turn_start{start::is_skipped};
}

std::optional<std::string> validate_suspension(bool resumes, const turn_result& result) {
  const auto& update = *result.journal;
  const auto calls = static_cast<std::size_t>(std::ranges::count(result.mail, mail_kind::call, &actor_mail::kind));
  if (std::ranges::any_of(result.mail, [](const actor_mail& mail) {
        return mail.kind == mail_kind::call && value(mail.deadline) == 0;
      }))
    return "a turn that suspends makes a call without a deadline";
  if (calls > (update.blocks ? turn_waits_max : 1))
    return "a turn that suspends makes at most one call, or " + std::to_string(turn_waits_max) + " in a group";
  if (update.blocks && value(update.deadline) == 0)
    return "a turn that waits for a group has no deadline";
  if (update.shielded && !update.blocks && calls == 0)
    return "a wait for a person is shielded";
  if (update.continues && !(update.blocks && resumes && (calls == 0 || update.resumable)))
    return "a turn continues to wait for a group, but it was not resumed, does not block, or makes new calls";
  return check_steps_and_signals(update);
}

} // namespace

turn_start decide_turn_start(const turn_cause& cause, const turn_situation& now) {
  if (const auto* mail = std::get_if<actor_mail>(&cause); mail != nullptr && mail->cancels)
    return decide_cancellation_start(now);
  if (const auto* mail = std::get_if<actor_mail>(&cause))
    return mail->answers()      ? decide_answer_start(*mail, now)
           : mail->type.empty() ? turn_start{start::is_rejected, erased_mail_error}
                                : turn_start{start::runs};
  if (now.is_deadline)
    return now.last_step != nullptr ? turn_start{start::resumes}
                                    : turn_start{start::is_rejected, deleted_journal_error};
  const auto* message = std::get_if<message_arrived>(&cause);
  if (message != nullptr && now.is_retry && message->type == deleted_message_type)
    return {start::is_rejected, deleted_message_error};
  return {message != nullptr && now.last_step != nullptr && now.last_step->awaits == message->type ? start::resumes
                                                                                                   : start::runs};
}

bool is_rejection(std::string_view error) {
  constexpr std::array rejections{erased_mail_error, deleted_message_error, deleted_journal_error,
                                  late_answer_error, erased_caller_error,   unawaited_callback_error};
  return std::ranges::count(rejections, error) > 0;
}

wall_ms with_delay(wall_ms deadline, std::uint64_t delay_ms) {
  return value(deadline) == 0 || deadline >= no_deadline ? deadline
                                                         : std::min(wall_ms{value(deadline) + delay_ms}, no_deadline);
}

wall_ms without_delay(wall_ms deadline, std::uint64_t delay_ms) {
  return value(deadline) <= delay_ms || deadline >= no_deadline ? deadline : wall_ms{value(deadline) - delay_ms};
}

// Stored data: a replay of a turn below level 3 has an earlier contract, under which no deadline was waived.
void waive_deadline(turn_request& request, bool has_started) {
  auto* mail = std::get_if<actor_mail>(&request.cause);
  if (mail != nullptr && mail->kind == mail_kind::call && mail->deadline <= request.now &&
      request.contract >= contract_of_journals && (request.begun || request.attempt > 1 || has_started))
    mail->deadline = no_deadline;
}

std::optional<std::string> validate_journal_update(const turn_cause& cause, bool resumes, bool is_retry,
                                                   const turn_result& result) {
  if (resumes && !result.journal)
    return "this release cannot resume a journal; build it with the current SDK, or roll back to a release that can";
  const auto* mail = std::get_if<actor_mail>(&cause);
  const auto* timer = std::get_if<timer_fired>(&cause);
  const bool ends_call = (mail != nullptr && mail->answers()) ||
                         (timer != nullptr && timer->name == call_timer && names_callee(as_text(timer->payload)));
  const bool does_nothing =
      !result.state && result.messages.empty() && result.timers.empty() && result.mail.empty() && result.rows.empty();
  if (is_retry && ends_call && !resumes && does_nothing)
    return "no handler waits for the end of this call, so there is nothing to resume; check what was done, then drop "
           "this letter";
  const auto update = result.journal.value_or(journal_update{journal_update::kind::end}).what;
  if (resumes && update == journal_update::kind::keep && mail != nullptr && !mail->from.actor.empty() &&
      (result.state || !result.timers.empty() || !result.rows.empty()))
    return "a turn that refuses a signal changes the state, timers or rows";
  if (update != journal_update::kind::suspend)
    return std::nullopt;
  if (result.ending)
    return "a turn that suspends has an ending";
  return validate_suspension(resumes, result);
}

actor_mail cancellation() {
  return {.kind = mail_kind::refusal, .type = "text", .body = to_bytes(as_bytes(cancelled_sentence)), .cancels = true};
}

actor_mail refusal_of(const actor_mail& call, std::string_view sentence) {
  return {.kind = mail_kind::refusal,
          .bot = call.bot,
          .actor = call.actor,
          .call = call.call,
          .type = "text",
          .body = to_bytes(as_bytes(sentence))};
}

turn_request request_to_record(turn_request request, const turn_result& result, std::vector<table_row>& read) {
  for (auto& range : request.rows)
    std::ranges::move(std::exchange(range.rows, {}), std::back_inserter(read));
  std::ranges::sort(read, {}, &table_row::key);
  const auto same_key = [](const table_row& a, const table_row& b) { return a.key == b.key; };
  read.erase(std::unique(read.begin(), read.end(), same_key), read.end());
  request.id = 0;
  request.contract = 1;
  request.begun = request.moved = request.checkpoints = false;
  request.sent.clear();
  request.key_id.clear();
  request.cache.reset();
  request.config.clear(); // it holds secrets
  request.journal.clear();
  request.outside = result.outside;
  if (!result.journal->keeps_state)
    request.state = {};
  return request;
}

journal_step make_step(turn_request request, const turn_result& result) {
  journal_step out{{}, result.journal->awaits, result.journal->fingerprint, result.journal->keeps_state};
  out.request = to_line(request_to_record(std::move(request), result, out.rows));
  return out;
}

std::size_t size_of(const journal_step& step) {
  auto out = step.request.size() + step.awaits.size() + step.fingerprint.size();
  for (const auto& row : step.rows)
    out += size_of(row);
  return out;
}

std::optional<std::string> validate_journal_size(std::size_t size_bytes, bool is_resumable) {
  const auto limit = is_resumable ? resumable_journal_bytes_max : journal_bytes_max;
  if (size_bytes <= limit)
    return std::nullopt;
  return "the journal of this handler would have " + std::to_string(size_bytes) + " bytes, and " +
         std::to_string(limit) + " are allowed; keep its progress in state, and continue with a tell or a timer";
}

} // namespace signet::bots
