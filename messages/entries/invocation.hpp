#pragma once
// What a turn in the log says about its invocation, from feature level 3 on.
//
// An invocation is one run of a handler from its cause to its end. It takes one turn, and one more for each await. The
// steps of its journal are rows of the actor under keys that no program can use, so erasure, retention, snapshots and
// backups treat them like all other rows.

#include "messages/entries/timer_name.hpp"

#include <string>

namespace signet {

enum class journal_change : std::uint8_t {
  unchanged,
  suspends, ///< the handler waits, and the rows of the turn hold one more step
  ends,
};

/// How an invocation has ended. The numbers are stored.
enum class invocation_end : std::uint8_t { none, done, refused, cancelled, failed };
std::string_view name(invocation_end end);

/// How the retry of a dead letter presents its cause to the handler. The numbers are stored.
enum class retry_manner : std::uint8_t {
  as_recorded,
  repeats_steps, ///< the failed steps of the last wait start again
  cancels,       ///< a cancellation takes the place of the cause
};

struct turn_marks {
  journal_change journal = journal_change::unchanged;
  bool resumes = false; ///< the handler was given the journal of a suspended invocation
  bool begun = false;   ///< the handler may have acted outside of Signet, so the turn is pinned to its release
  bool moved = false;   ///< another release has made the recorded calls
  /// From level 5 on: the turn continues after a step, and waits for the next one in the same way. The timers of the
  /// wait stay as they are, including its cause.
  bool keeps_wait = false;
  // The rest is also from level 5 on.
  invocation_end ended = invocation_end::none; ///< the handler has ended by itself in this turn
  retry_manner manner = retry_manner::as_recorded;
  bool shields = false;             ///< the wait may belong to a compensation, so a cancellation does not end it
  bool defers_cancellation = false; ///< no handler has run: the cause is a cancellation of such a wait
  bool keeps_caller = false;        ///< it retries a dead letter whose caller is still waiting
  bool parks_dialogue =
      false; ///< its wait blocks the conversation, and the dialogue that was waiting goes on afterwards
  bool operator==(const turn_marks&) const = default;
};

/// The error of a dead letter that apply writes. It is part of the replicated state.
inline constexpr std::string_view answer_for_erased_error =
    "a call has succeeded after its caller was erased, so the rest of the calling handler did not run; check the "
    "result, then drop this letter";

/// The payload of the timer for a cancellation is the id of the invocation. It is followed by this if the cancellation
/// also ends a shielded wait.
inline constexpr std::string_view forced_cancellation = " forced";

/// Keys of programs are TABLE/KEY.
inline bool is_key_of_node(std::string_view key) { return key.find('/') == std::string_view::npos; }
/// Every row of the journal begins so. `id`: the number of the first turn of the invocation.
std::string journal_prefix(std::uint64_t id);
/// Whether the row holds a step of that journal, and not its origin or a row that a step has read.
bool is_journal_step(std::string_view key, std::uint64_t id);
/// Every checkpoint row of the invocation `id` begins so.
std::string checkpoint_prefix(std::uint64_t id);
bool is_checkpoint_key(std::string_view key);
/// The row that apply writes when an operator cancels this failing turn. It is deleted when the turn ends.
std::string abort_key(std::uint64_t turn);

} // namespace signet
