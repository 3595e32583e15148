#pragma once
// Where a conversation is in the life cycle of a turn. Each transition asserts the state that it starts from.
//
//   idle → queued → idle → running → idle                                    a run; a turn may take several
//   idle → committing_failure → backing_off → queued                         after a failed attempt
//
// A conversation is idle in between only while the scheduler decides on its next state.

#include "messages/ids.hpp"

#include <cassert>

namespace signet {

class turn_state {
public:
  bool is_queued() const { return phase_ == phase::queued; }
  /// Also while the turn waits for a host, a response or a checkpoint.
  bool is_running() const { return phase_ == phase::running; }
  /// The result of any other run does not count.
  bool is_running(std::uint64_t run) const { return is_running() && run_ == run; }
  bool may_start(steady_ms now) const {
    return phase_ == phase::idle || (phase_ == phase::backing_off && retry_at_ <= now);
  }

  void enqueue() {
    assert(phase_ == phase::idle || phase_ == phase::backing_off);
    phase_ = phase::queued;
  }
  /// A ready queue may still name a conversation that was reloaded since. Its state then stays as it is.
  void dequeue(steady_ms now) {
    if (is_queued() || may_start(now))
      phase_ = phase::idle;
  }
  /// Replaces the previous run of the same turn, if there is one.
  void start_run(std::uint64_t run) {
    assert(run != 0 && (phase_ == phase::idle || phase_ == phase::running));
    phase_ = phase::running;
    run_ = run;
  }
  void end_run() {
    assert(is_running());
    phase_ = phase::idle;
  }
  void fail() {
    assert(phase_ == phase::idle);
    phase_ = phase::committing_failure;
  }
  /// When the failure is durable, or was found in the store.
  void back_off(steady_ms until) {
    assert(phase_ == phase::committing_failure || phase_ == phase::idle);
    phase_ = phase::backing_off;
    retry_at_ = until;
  }

private:
  enum class phase : std::uint8_t { idle, queued, running, committing_failure, backing_off };

  phase phase_ = phase::idle;
  std::uint64_t run_ = 0;
  steady_ms retry_at_{};
};

} // namespace signet
