#include "gateway/service/account_handle.hpp"

namespace signet::gateway {

void account_handle::post(account_input what) {
  const std::lock_guard lock{mutex_};
  if (send_)
    send_(std::move(what));
  else if (config())
    waiting_.push_back(std::move(what));
}

void account_handle::set_actor(std::function<void(account_input)> send) {
  const std::lock_guard lock{mutex_};
  send_ = std::move(send);
  if (!send_) {
    ++actors_ended;
    return;
  }
  for (auto& each : std::exchange(waiting_, {}))
    send_(std::move(each));
}

} // namespace signet::gateway
