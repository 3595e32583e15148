#pragma once
// Sagas over a ledger. A user sends the text of a `trip`, and trip/ID books it in four operations: the even ones are
// calls to an account, and the odd ones are steps. It adds an undo to a list before each operation. After a failure, it
// runs that list backwards and rethrows. "cancel TRIP" cancels it.
//
//   agent/ID     calls the trip, unless that is told
//   approver/ID  answers a trip that waits for a signal, first with a value that the trip refuses
//   account/N    books the operation or the undo that "PLACE TRIP" names
//
// Handlers record what they do in the table "notes", under keys "ID WHAT #RANDOM". A WHAT that begins with "wrong" says
// that a handler has seen something that the API rules out.

#include "signet/bot.hpp"

namespace signet::simulation {

inline constexpr int trip_operations = 4, trip_accounts = 5;
inline constexpr bool is_step_of_trip(int operation) { return operation % 2 == 1; }

/// The places at which something can go wrong: the operations, then their undos, then the end of the handler.
inline constexpr int undo_of(int operation) { return trip_operations + operation; }
inline constexpr int end_of_trip = 2 * trip_operations, nowhere = -1;

struct trip {
  enum class start : std::uint8_t { told, called, answers_early };
  enum class on_failure : std::uint8_t {
    rethrows,
    refuses,    ///< with refusal_sentence(), after the same undos
    tells,      ///< rethrows too, but tells the accounts their undos in its last turn
    no_handler, ///< it has no undos and no timeouts, and its declines end when an operator has looked at it
  };

  std::int64_t id = 0;
  start begins = start::told;
  on_failure ends = on_failure::rethrows;
  bool needs_approval = false;
  bool is_personal = true;
  int caller_timeout_ms = 0, operation_timeout_ms = 0; ///< 0: none
  int step_attempts = 0;                               ///< 0: the default policy
  int declined_at = nowhere;
  int outage_at = nowhere; ///< a step, which fails until an operator has looked at the trip
  // A broken release fails before this place in the trip, or at this place in the account or the step. At
  // end_of_trip, the latter is a bug in the agent.
  int bug_in_trip = nowhere, bug_in_callee = nowhere;
  bool has_bug_in_handler = false; ///< it also fails as soon as it has caught a failure

  std::string to_text() const;
  static trip parse(std::string_view text);
  std::int64_t account(int place) const { return (id + place % trip_operations) % trip_accounts; }
  std::string refusal_sentence() const { return "Trip " + std::to_string(id) + " has failed."; }
};

/// "1" pauses an actor at a dead letter, and "2" skips it. The function of a step returns "ID PLACE".
const bots::program& sagas_release(std::string_view version);

} // namespace signet::simulation
