#pragma once
// The rules of steps (c.run) and signals. Both resume a handler in the form of an answer.

#include "signet/turn.hpp"

namespace signet::bots {

inline constexpr std::uint64_t step_timeout_ms_max = 86'400'000;
/// The senders of such answers. That of a step is followed by the step's index.
inline constexpr std::string_view step_sender = "signet:step/", signal_sender = "signet:signal/";
/// The types of the refusal for a step that has no attempts left. Its text is the last error.
inline constexpr std::string_view step_failed_type = "failed", step_late_type = "late";

/// A step from its start until it has an outcome.
struct step_progress {
  step_wanted wanted;
  std::uint32_t failures = 0;
  wall_ms first_failure{};
};
/// Counts an attempt, and returns the answer or refusal for the handler. Nothing: the step gets another attempt.
/// `default_retry_ms` applies to a step without a policy of its own.
std::optional<actor_mail> count_attempt(step_progress& step, const turn_result& result, bool has_timed_out, wall_ms now,
                                        std::uint64_t default_retry_ms);

/// Whether a step that has no attempts left after this result becomes a dead letter, and does not fail its wait.
bool waits_for_operator(const step_progress& given_up, const turn_result& result);

/// Whether the result of a step is an answer or a refusal, and not a failed attempt.
bool is_outcome(const turn_result& of_step);
/// Completes the turn `then` of a step with the outcome and the time. Requires an outcome with `continued_ms`.
turn_request continuation_of(turn_request then, const turn_result& of_step);

/// Why the steps or signals of a suspension are invalid; nothing: they are valid.
std::optional<std::string> check_steps_and_signals(const journal_update& update);

/// As the handler receives it. `wait_turn`: the number of the turn that began the wait.
actor_mail as_signal(actor_mail mail, std::uint64_t wait_turn);
/// The empty answer to a call that was taken as a signal. The node sends it unless the handler has answered.
actor_mail receipt_of_signal(const actor_mail& call);

/// A running step writes such lines before its result.
inline constexpr std::size_t progress_bytes_max = 4'096;
std::string progress_line(std::uint64_t id, std::string_view text);
/// Nothing: it is another line.
std::optional<std::string> read_progress(std::string_view line);

} // namespace signet::bots
