#pragma once
// Holds back a client's request until the messages that this node has acknowledged are visible to it. Whatever the
// client sends afterwards waits behind the request, so the order stays. The link's credit bounds how much that is.

#include "actors/replica/read_barrier.hpp"
#include "actors/session/core.hpp"

#include <deque>

namespace signet {

class ordered_input {
public:
  /// Both outlive it. `wake` is called, on any thread, when next() may have something to return.
  ordered_input(read_barrier& barrier, const session_core& core, std::function<void()> wake)
      : barrier_{barrier}, core_{core}, wake_{std::move(wake)} {}

  /// `input` has come from the client's link. False: the caller handles it now.
  bool holds(session_input& input);
  /// The oldest input that was held, if it may be handled now.
  std::optional<session_input> next();

private:
  bool must_wait(const session_input& input, log_index needed) const;

  struct held {
    session_input input;
    log_index needed{};
  };
  read_barrier& barrier_;
  const session_core& core_;
  std::function<void()> wake_;
  std::optional<std::deque<held>> held_; // an empty deque would allocate for every idle session
};

} // namespace signet
