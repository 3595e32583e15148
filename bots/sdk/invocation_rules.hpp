#pragma once
// The rules of invocations and journals.

#include "signet/turn.hpp"

namespace signet::bots {

/// The sentence that a caller gets when its call was emptied by an erasure.
inline constexpr std::string_view erased_call_sentence = "The call was erased.";
inline constexpr std::string_view late_answer_error =
    "the actor has completed this call after the caller's deadline, and no handler has seen the answer; check the "
    "result, then drop this letter";
/// The names of the timers that stand for callbacks begin with this. With 32 digits, they are longer than any other
/// name that a program may use.
inline constexpr std::string_view callback_timer = "signet:callback with the SHA-256 ";
constexpr bool is_callback_expiry(std::string_view timer) {
  return timer.starts_with(callback_timer) && timer.size() == timer_name_bytes_max + 1;
}
inline constexpr std::string_view unawaited_callback_error =
    "a callback was used, but its handler ended without waiting for that signal; check the result, then drop this "
    "letter";

inline constexpr std::string_view aborted_error = "an operator cancelled this turn while it was failing";
inline constexpr std::string_view killed_error = "an operator killed this invocation";
/// With this setting, the trace of a failure begins with a line that holds the message of the exception.
inline constexpr std::string_view error_messages_setting = "signet:error_messages", error_message_line = "message: ";

/// The sentences for a wait that a cancellation interrupts, and for a call that is cancelled before it starts.
inline constexpr std::string_view cancelled_sentence = "The invocation was cancelled.",
                                  cancelled_call_sentence = "The call was cancelled.";

/// The largest whole number that every JSON parser reads exactly.
inline constexpr wall_ms no_deadline{(std::uint64_t{1} << 53) - 1};

/// The number of a call is that of its turn, plus this step for each member of its group before it.
inline constexpr std::uint64_t call_member_step = std::uint64_t{1} << 40;
/// It is added to the number of a call whose answer may be discarded.
inline constexpr std::uint64_t call_is_optional = std::uint64_t{1} << 50;
inline std::uint64_t turn_of_call(std::uint64_t call) { return call % call_member_step; }

/// What is known before a turn begins.
struct turn_situation {
  bool is_retry = false;                   ///< of a dead letter
  bool is_calling = false;                 ///< the conversation waits for an answer
  bool is_deadline = false;                ///< the cause is the deadline of a wait with a journal
  bool follows_retry = false;              ///< the cause answers a call whose caller has already had a refusal
  bool has_journal = false;                ///< there is an invocation that the cause might resume
  const journal_step* last_step = nullptr; ///< of its journal; null: that was deleted
  std::uint64_t last_number = 0;           ///< of the turn that began its wait
  bool is_cancelled = false;               ///< the cause is a cancellation, and it applies to that invocation
};
struct turn_start {
  enum class kind : std::uint8_t {
    runs,
    resumes,
    is_skipped,  ///< it counts as done, and no handler runs
    is_late,     ///< a dead letter without a handler; the conversation continues as it was
    is_rejected, ///< the same, but the invocation is over, and its caller is refused
  };
  kind what = kind::runs;
  std::string_view error{};
};
turn_start decide_turn_start(const turn_cause& cause, const turn_situation& now);
/// Whether the error of a dead letter is one of these rules, and not of a handler.
bool is_rejection(std::string_view error);

/// A deadline after the node has moved it, and before. 0 and times in the distant future stay as they are.
wall_ms with_delay(wall_ms deadline, std::uint64_t delay_ms);
wall_ms without_delay(wall_ms deadline, std::uint64_t delay_ms);
/// A callee that has begun is not stopped by the deadline. Call it when the request is otherwise complete.
/// `has_started`: an earlier run may have acted, even if the request does not show that.
void waive_deadline(turn_request& request, bool has_started);
/// Why this result cannot end a turn with this request; nothing: it can.
std::optional<std::string> validate_journal_update(const turn_cause& cause, bool resumes, bool is_retry,
                                                   const turn_result& result);
/// What an invocation is resumed with when it is cancelled.
actor_mail cancellation();
/// What the caller receives in place of an answer.
actor_mail refusal_of(const actor_mail& call, std::string_view sentence);

/// What a journal keeps of a request that has this result. The rows of its ranges are moved to `read`, rising.
turn_request request_to_record(turn_request request, const turn_result& result, std::vector<table_row>& read);
/// The step of a turn that suspends.
journal_step make_step(turn_request request, const turn_result& result);
std::size_t size_of(const journal_step& step);
/// Nothing: a journal of this size is allowed.
std::optional<std::string> validate_journal_size(std::size_t size_bytes, bool is_resumable);

/// Whether a name belongs to c.effect or c.http, and not to a file, an object or a note of the node.
inline bool is_external(std::string_view outside_name) { return !outside_name.starts_with("signet:"); }

} // namespace signet::bots
