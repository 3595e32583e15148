#pragma once
// After a turn has ended its process or timed out, the main hosts give each turn only a little more time than
// successful turns have needed. A turn that exceeds this starts again in isolation, with its full time and without a
// failed attempt. So a series of faulty messages cannot keep a core busy.

#include "actors/bots/scheduler/scheduler_context.hpp"

#include <algorithm>

namespace signet {

class turn_limits {
public:
  explicit turn_limits(const scheduler_context& context) : context_{context} {}

  bool are_reduced() const { return context_.now.steady < reduced_until_; }
  std::uint64_t reduced_timeout_ms(std::uint64_t full_ms) const {
    return std::clamp(longest_turn_ms_ * margin, full_ms / context_.rules.wary_part, full_ms);
  }
  std::uint64_t reduced_cpu_ms() const { return std::max(longest_cpu_ms_ * margin, context_.rules.wary_cpu_ms); }

  void reduce() { reduced_until_ = context_.now.steady + context_.rules.wary_ms; }
  void note_success(std::uint64_t turn_ms, std::uint64_t cpu_ms) {
    longest_turn_ms_ = std::max(longest_turn_ms_, turn_ms);
    longest_cpu_ms_ = std::max(longest_cpu_ms_, cpu_ms);
  }
  void reset() {
    reduced_until_ = {};
    longest_turn_ms_ = longest_cpu_ms_ = 0;
  }

private:
  static constexpr std::uint64_t margin = 4;

  const scheduler_context& context_;
  steady_ms reduced_until_{};
  std::uint64_t longest_turn_ms_ = 0, longest_cpu_ms_ = 0;
};

} // namespace signet
