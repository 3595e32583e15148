#pragma once
// What the handles of signet/wait.hpp name. A replay creates the same waits in the same order.

#include "signet/parcel.hpp"

#include <chrono>
#include <functional>
#include <stop_token>

namespace signet::bots {

struct step_function {
  std::string name;
  step_wanted wanted;
  std::function<parcel(const std::string& key, const std::stop_token& stop)> work;
  std::string key{}; ///< is set when its wait starts
};

/// What an operator may have to know about a wait that has failed.
struct wait_failure {
  std::string subject;      ///< what has failed, without its content
  bool is_given_up = false; ///< it has timed out or run out of attempts, so its outcome is unknown
  bool is_cancelled = false;
  bool follows_failure = false; ///< it has ended a wait for steps or calls that came after another failure
};

struct wait_state {
  /// A question is the timeout of c.ask.
  enum class kind : std::uint8_t { call, sleep, step, signal, all, first, question, tells };
  enum class phase : std::uint8_t { created, waiting, succeeded, refused, late, cancelled };

  kind what = kind::call;
  std::chrono::milliseconds duration{}; ///< of a sleep, or the `within` of a call
  actor_mail call{};                    ///< of a signal, only its type
  std::vector<std::size_t> members{};   ///< of a group
  std::optional<std::chrono::milliseconds> timeout{};
  std::shared_ptr<step_function> step{};
  std::function<std::size_t(std::size_t max)> tell_more{}; ///< of c.tell_many; returns how many it has told

  phase stands = phase::created;
  wall_ms ends{};                     ///< of a call or a sleep that has started
  const actor_mail* answer = nullptr; ///< to the call, or the refusal that a group throws; in a request of the replay
  std::size_t winner = 0;             ///< of `first`
  std::shared_ptr<const wait_failure> failure{}; ///< of a wait that was awaited and has failed
  bool has_reply = false;                        ///< of a signal
};

/// A wait that has started.
class running_wait {
public:
  virtual ~running_wait() = default;
  /// Consumes the turns of the replay. False: the handler suspends, and this may be called again with more turns.
  virtual bool run() = 0;
  /// Null: that member is not a step.
  virtual std::shared_ptr<step_function> step_at(std::size_t /*index*/) const { return nullptr; }
  virtual std::size_t count_steps() const { return 0; }
  /// Whether it ends only with steps or calls, and so may belong to a compensation.
  virtual bool awaits_work() const { return false; }
};

/// Names a step, call, signal or sleep for the operator. It omits the key of an actor, which may be personal data.
std::string subject_of(const wait_state& wait);
/// For a step, call or signal that has not succeeded.
wait_failure failure_of(const wait_state& wait);
/// Throws the call_failed of a wait that has not succeeded, or error if it was not awaited.
void throw_failure_of(const wait_state& wait);

} // namespace signet::bots
