#pragma once
// What a turn says about the dead letter that it creates, from feature level 5 on. It holds no contents, so redaction
// keeps it.

#include "messages/ids.hpp"

#include <optional>

namespace signet {

/// The numbers are stored.
enum class letter_kind : std::uint8_t {
  turn,     ///< the turn has failed, and a retry runs it again
  uncaught, ///< the handler has done nothing about a failed wait. A retry also starts the failed steps again
  step,     ///< the step has exhausted the default policy, and its invocation keeps waiting for it
  report,   ///< the work has ended, so there is nothing to retry
};

/// The call that has started an invocation.
struct open_call {
  permalink bot{}, actor{}; ///< of the caller
  std::uint64_t number = 0;
  bool operator==(const open_call&) const = default;
};

struct letter_terms {
  letter_kind what = letter_kind::turn;
  /// The letter counts against the quota of this person. Without a person, it is the actor that has failed.
  permalink sender{};
  open_call call{}; ///< zero: the invocation owes no answer
  /// The caller has been told that the call has failed. Otherwise it is told when the letter is dropped.
  bool is_call_answered = false;
  /// The invocation was cancelled or is in a shielded wait, so it is right to finish it whatever its caller has done.
  bool is_compensating = false;
  bool has_call() const { return !call.bot.is_zero(); }
  bool owes_answer() const { return has_call() && !is_call_answered; }
  bool operator==(const letter_terms&) const = default;
};
inline constexpr std::size_t letter_terms_bytes = 1 + 3 * permalink::size + sizeof(std::uint64_t) + 2;
void append(bytes& to, const letter_terms& terms);
/// Removes them from the front of `raw`.
std::optional<letter_terms> take_letter_terms(bytes_view& raw);

/// What the operator wants of a retry. The numbers are stored.
enum class retry_mode : std::uint8_t {
  plain,  ///< it does not run if its caller has moved on
  forced, ///< it runs in any case
  cancel, ///< the handler is cancelled at its last wait, so that it compensates
};

/// What a caller is told about a call that an operator has given up. Apply writes the second one as the content of a
/// mail, so both are part of the replicated state.
inline constexpr std::string_view failed_call_sentence = "This could not be done.";
inline constexpr std::string_view dropped_call_mail{"text\0This could not be done.", 5 + failed_call_sentence.size()};

} // namespace signet
