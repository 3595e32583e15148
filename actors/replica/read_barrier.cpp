#include "actors/replica/read_barrier.hpp"

#include <future>
#include <vector>

namespace signet {

void read_barrier::publish(log_index applied) {
  std::vector<std::function<void()>> ready;
  {
    const std::lock_guard lock{mutex_};
    visible_ = applied;
    while (!waiting_.empty() && waiting_.begin()->first <= applied)
      ready.push_back(std::move(waiting_.extract(waiting_.begin()).mapped()));
  }
  for (const auto& then : ready)
    then();
}

void read_barrier::on_request(std::function<void()> wake) {
  const std::lock_guard lock{mutex_};
  wake_ = std::move(wake);
}

void read_barrier::request_apply() {
  if (is_requested_.exchange(true))
    return;
  std::unique_lock lock{mutex_};
  const auto wake = wake_;
  lock.unlock();
  if (wake)
    wake();
}

void read_barrier::when_visible(log_index index, std::function<void()> then) {
  std::unique_lock lock{mutex_};
  if (is_visible(index)) {
    lock.unlock();
    return then();
  }
  waiting_.emplace(index, std::move(then));
  lock.unlock();
  request_apply();
}

bool read_barrier::wait(std::chrono::milliseconds patience) {
  const auto visible = std::make_shared<std::promise<void>>();
  const auto outcome = visible->get_future();
  when_visible(promised(), [visible] { visible->set_value(); });
  return outcome.wait_for(patience) == std::future_status::ready;
}

} // namespace signet
