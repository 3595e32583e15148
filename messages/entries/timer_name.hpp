#pragma once
// What a timer is for. The node uses timers for its own work too, so that a new leader finds that work like any other.
//
// The log and the store know a timer only by its name. A name is decoded once, here, and timer_name.cpp is the only
// file that knows the stored strings.

#include "messages/ids.hpp"

#include <string>
#include <variant>

namespace signet {

/// One member of one wait.
struct step_id {
  std::uint64_t invocation = 0;
  std::uint32_t wait = 0; ///< see blocking_wait::number
  std::uint32_t index = 0;
  auto operator<=>(const step_id&) const = default;
};

namespace timers {

/// A handler has set it. This is also the purpose of the empty name, which a cause has that is no timer.
struct of_program {};
/// The deadline of a call whose program uses no journal, and so sets this timer itself.
struct program_deadline {};
/// The expiry of a callback. A handler has set it, and its name holds a hash of the token.
struct callback_expiry {};
/// The deadline of a wait that blocks its actor. Its payload is a blocking_wait.
struct wait_deadline {};
/// The timeout of a dialogue that waits for a person. Its payload is the number of the turn that began to wait.
struct question_timeout {};
/// Apply sets it when an operator cancels an invocation, and when an erasure deletes the journal of one that blocks its
/// actor. Its payload is the id of the invocation, in decimal digits.
struct cancellation {};
/// Its origin row holds the mail.
struct delayed_tell {};
/// From feature level 4 on. See actors/bots/records/step_timers.hpp.
struct step_attempt {
  step_id step;
};
struct step_outcome {
  step_id step;
};
/// From feature level 5 on: the cause of an operator's turn. No such timer is ever set.
struct operator_order {
  /// The permalink of an identity with a grant, or the key of the node whose admin socket was used.
  digest by;
  bool is_call = false;
};

using purpose = std::variant<of_program, program_deadline, callback_expiry, wait_deadline, question_timeout,
                             cancellation, delayed_tell, step_attempt, step_outcome, operator_order>;

} // namespace timers

class timer_name {
public:
  timer_name() = default;
  // NOLINTBEGIN(google-explicit-constructor): each of these is the same timer in another form
  timer_name(std::string stored);
  timer_name(const char* stored) : timer_name{std::string{stored}} {}
  timer_name(timers::program_deadline);
  timer_name(timers::wait_deadline);
  timer_name(timers::question_timeout);
  timer_name(timers::cancellation);
  timer_name(const timers::step_attempt& attempt);
  timer_name(const timers::step_outcome& outcome);
  timer_name(const timers::operator_order& order);
  // NOLINTEND(google-explicit-constructor)
  static timer_name of_callback(bytes_view hashed_token);
  /// `id`: delayed_tell_id_digits that name the tell among those of its receiver.
  static timer_name of_delayed_tell(std::string_view id);
  /// A delayed tell that holds an operator's call. `id`: 32 hexadecimal digits.
  static timer_name of_operator_call(std::string_view id);

  const std::string& stored() const { return stored_; }
  const timers::purpose& purpose() const { return purpose_; }
  template <class... Purposes>
  bool is() const {
    return (std::holds_alternative<Purposes>(purpose_) || ...);
  }
  bool is_of_step() const { return is<timers::step_attempt, timers::step_outcome>(); }
  /// Such a call also runs while its actor is stopped, and before the mail that waits.
  bool is_operator_call() const;
  /// Whether the node has set it. Such names are longer than any that a program may use.
  bool is_of_node() const { return !is<timers::of_program, timers::program_deadline, timers::callback_expiry>(); }
  /// Whether the log may hold it.
  bool is_valid() const;
  /// Requires is_of_step().
  step_id step() const;
  /// The key of the actor's row that tells which turn has set this timer.
  std::string origin_key(wall_ms due = {}) const;

  bool operator==(const timer_name& other) const { return stored_ == other.stored_; }
  auto operator<=>(const timer_name& other) const { return stored_ <=> other.stored_; }

private:
  std::string stored_;
  timers::purpose purpose_;
};

inline constexpr std::size_t stored_timer_name_bytes_max = 65, delayed_tell_id_digits = 56;
/// Every origin row of a delayed tell has this key, followed by the id of the tell.
inline constexpr std::string_view delayed_tell_rows = "!d";

} // namespace signet
