#include "program/step_threads.hpp"

#include <system_error>

namespace signet::bots {

void step_threads::start(std::uint64_t id, handler_store::prepared_step step) {
  std::erase_if(steps_, [](const auto& each) { return each.second.has_ended.load(); });
  auto& running = steps_[id];
  try {
    running.thread = std::jthread{[this, &running, step = std::move(step)](const std::stop_token& stop) {
      answer_(step(stop));
      running.has_ended = true;
    }};
  } catch (const std::system_error& why) {
    steps_.erase(id);
    turn_result failed;
    failed.id = id;
    failed.error = std::string{"its thread cannot be started: "} + why.what();
    answer_(failed);
  }
}

void step_threads::stop(std::uint64_t id) {
  if (const auto found = steps_.find(id); found != steps_.end())
    found->second.thread.request_stop();
}

} // namespace signet::bots
