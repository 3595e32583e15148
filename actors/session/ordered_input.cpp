#include "actors/session/ordered_input.hpp"

namespace signet {

bool ordered_input::must_wait(const session_input& input, log_index needed) const {
  const auto* came = std::get_if<in::packet_came>(&input);
  return came != nullptr && !barrier_.is_visible(needed) && core_.is_request(came->packet);
}

bool ordered_input::holds(session_input& input) {
  const auto needed = barrier_.promised();
  if (!held_) {
    if (!must_wait(input, needed))
      return false;
    held_.emplace();
    barrier_.when_visible(needed, wake_);
  }
  held_->push_back({std::move(input), needed});
  return true;
}

std::optional<session_input> ordered_input::next() {
  if (!held_)
    return std::nullopt;
  auto& first = held_->front();
  if (must_wait(first.input, first.needed)) {
    barrier_.when_visible(first.needed, wake_);
    return std::nullopt;
  }
  auto out = std::move(first.input);
  held_->pop_front();
  if (held_->empty())
    held_.reset();
  return out;
}

} // namespace signet
