#pragma once
// What a turn in the log says about its invocation, from feature level 3 on.
//
// An invocation is one run of a handler from its cause to its end. It takes one turn, and one more for each await. The
// steps of its journal are rows of the actor under keys that no program can use, so erasure, retention, snapshots and
// backups treat them like all other rows.

#include "messages/ids.hpp"

#include <string>

namespace signet {

enum class journal_change : std::uint8_t {
  unchanged,
  begins,   ///< a "failed" turn that is no attempt: it pins the turn, and from level 4 on its rows are a checkpoint
  suspends, ///< the handler waits, and the rows of the turn hold one more step
  ends,
};

struct turn_marks {
  journal_change journal = journal_change::unchanged;
  bool resumes = false; ///< the handler was given the journal of a suspended invocation
  bool begun = false;   ///< the handler may have acted outside of Signet, so the turn is pinned to its release
  bool moved = false;   ///< another release has made the recorded calls
  bool operator==(const turn_marks&) const = default;
};

/// The deadline of a call with a journal. The name has 65 bytes, one more than a program may use.
inline constexpr std::string_view deadline_timer = "signet:deadline of the call for which a suspended handler waits  ";
/// The timeout of a dialogue that waits for a person. Its payload is the number of the turn that began to wait.
inline constexpr std::string_view ask_timer = "signet:deadline of the question for which a dialogue waits       ";
/// Apply sets it when an operator cancels an invocation, and when an erasure deletes the journal of one that blocks its
/// actor. Its payload is the id of the invocation, in decimal digits.
inline constexpr std::string_view cancel_timer = "signet:cancellation of a suspended invocation by an operator     ";
/// Followed by 24 hexadecimal digits that name the sender and 32 that name the mail. Its origin row holds the mail.
inline constexpr std::string_view delayed_tell_timer = "signet:t ";
/// From feature level 4 on: the next attempt of a step, and its outcome. See actors/bots/records/step_timers.hpp.
inline constexpr std::string_view step_attempt_timer = "signet:r ", step_outcome_timer = "signet:o ";
/// Whether it is one of these two.
bool is_step_timer(std::string_view name);
/// Whether the node has set this timer. These names are longer than any that a program may use.
bool is_timer_of_node(std::string_view name);
/// The deadline of a call whose program uses no journal, and so sets this timer itself.
inline constexpr std::string_view program_deadline_timer = "signet:call";

/// The error of a dead letter that apply writes. It is part of the replicated state.
inline constexpr std::string_view answer_for_erased_error =
    "a call has succeeded after its caller was erased, so the rest of the calling handler did not run; check the "
    "result, then drop this letter";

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
/// The row that tells which turn has set this timer.
std::string timer_origin_key(std::string_view name, wall_ms due);
/// Every origin row of a delayed tell begins with this, followed by the rest of its timer's name.
inline constexpr std::string_view delayed_tell_rows = "!d";

} // namespace signet
