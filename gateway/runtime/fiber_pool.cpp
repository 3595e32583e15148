#include "gateway/runtime/fiber_pool.hpp"

#include <algorithm>

namespace signet::gateway {

fiber_pool::fiber_pool(std::size_t threads, std::size_t jobs_max) {
  while (threads_.size() < threads)
    threads_.push_back(std::make_unique<fiber_thread>(jobs_max / threads));
}

void fiber_pool::run(std::function<void()> job) {
  const std::shared_lock lock{mutex_};
  if (!threads_.empty())
    (*std::ranges::min_element(threads_, {}, &fiber_thread::load))->run(std::move(job));
}

void fiber_pool::stop() {
  std::unique_lock lock{mutex_};
  const auto threads = std::exchange(threads_, {});
  lock.unlock();
  for (const auto& each : threads)
    each->interrupt();
}

} // namespace signet::gateway
