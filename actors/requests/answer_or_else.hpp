#pragma once

#include <atomic>
#include <functional>
#include <memory>

namespace signet {

/// Wraps the callback of a request. If all copies of the result are destroyed before one was called, for example
/// because the service has crashed, `if_lost` is called on the thread that destroys the last one. So the requester
/// never waits forever. `if_lost` must not throw.
template <class... Arguments>
std::function<void(Arguments...)> answer_or_else(std::function<void(Arguments...)> answer,
                                                 std::function<void()> if_lost) {
  struct pending {
    explicit pending(std::function<void()> call) : if_lost{std::move(call)} {}
    ~pending() {
      if (!is_answered)
        if_lost();
    }
    std::function<void()> if_lost;
    std::atomic<bool> is_answered{false};
  };
  return [answer = std::move(answer), request = std::make_shared<pending>(std::move(if_lost))](Arguments... arguments) {
    request->is_answered = true;
    answer(std::forward<Arguments>(arguments)...);
  };
}

} // namespace signet
