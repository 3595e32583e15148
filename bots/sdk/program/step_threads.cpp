#include "program/step_threads.hpp"

#include <system_error>

namespace signet::bots {
namespace {

/// Their stacks count towards the memory limit of the process.
constexpr std::size_t idle_step_threads_max = 32;

} // namespace

step_threads::~step_threads() {
  std::unique_lock lock{mutex_};
  is_closed_ = true;
  auto stops = stops_;
  lock.unlock();
  queued_.notify_all();
  for (auto& [id, source] : stops)
    source.request_stop();
}

void step_threads::start(std::uint64_t id, handler_store::prepared_step step) {
  try {
    const std::lock_guard lock{mutex_};
    if (queue_.size() == idle_)
      add_worker();
    queue_.push_back({id, std::move(step), stops_[id].get_token()});
  } catch (const std::system_error& why) {
    turn_result failed;
    failed.id = id;
    failed.error = std::string{"its thread cannot be started: "} + why.what();
    answer_(failed, {});
  }
  queued_.notify_one();
}

void step_threads::stop(std::uint64_t id) {
  std::unique_lock lock{mutex_};
  const auto found = stops_.find(id);
  if (found == stops_.end())
    return;
  auto source = found->second;
  lock.unlock(); // the step's own callbacks run now
  source.request_stop();
}

void step_threads::add_worker() {
  std::erase_if(workers_, [](const worker& each) { return each.has_ended || !each.thread.joinable(); });
  auto& added = workers_.emplace_back();
  added.thread = std::jthread{[this, &added] { work(added); }};
  ++idle_;
}

void step_threads::work(worker& self) {
  std::unique_lock lock{mutex_};
  while (idle_ <= queue_.size() + idle_step_threads_max) {
    queued_.wait(lock, [&] { return is_closed_ || !queue_.empty(); });
    if (queue_.empty())
      break;
    auto step = std::move(queue_.front());
    queue_.pop_front();
    --idle_;
    lock.unlock();
    std::exchange(step.run, nullptr)(step.stop, answer_);
    lock.lock();
    stops_.erase(step.id);
    ++idle_;
  }
  --idle_;
  self.has_ended = true;
}

} // namespace signet::bots
