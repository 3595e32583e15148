#include "tools/cli/world/fault_schedule.hpp"

#include <algorithm>
#include <utility>

namespace signet::world {
namespace {

constexpr std::uint32_t simpler_runs_max = 400;

} // namespace

void seeded_source::fill(std::span<std::uint8_t> out) {
  for (auto& each : out)
    each = static_cast<std::uint8_t>(engine_());
}

fault_schedule fault_schedule::random(std::uint64_t seed) {
  fault_schedule out;
  out.random_.emplace(~seed); // the node draws its numbers from the seed itself
  return out;
}

std::uint32_t fault_schedule::choose(std::size_t options, std::uint64_t odds) {
  if (options < 2 || (!random_ && choices_.size() >= planned_.size()))
    return 0;
  std::uint64_t choice = 0;
  if (!random_)
    choice = planned_[choices_.size()] % options;
  else if (random_->below(odds) == 0)
    choice = 1 + random_->below(options - 1);
  return choices_.emplace_back(static_cast<std::uint32_t>(choice));
}

std::optional<fault_schedule> exploration::next_run() {
  if (!error_)
    return runs_left_ > 0 ? std::optional{fault_schedule::random(seed_)} : std::nullopt;
  while (part_size_ > 0 && simpler_runs_ < simpler_runs_max) {
    auto simpler = simplest_.choices();
    if (part_at_ >= simpler.size()) {
      part_size_ /= 2;
      part_at_ = 0;
      continue;
    }
    const auto part = std::span{simpler}.subspan(part_at_, std::min(part_size_, simpler.size() - part_at_));
    std::ranges::fill(part, 0);
    part_at_ += part_size_;
    if (simpler != simplest_.choices()) {
      ++simpler_runs_;
      return fault_schedule{std::move(simpler)};
    }
  }
  return std::nullopt;
}

void exploration::end_run(const fault_schedule& followed, std::optional<std::string> error) {
  if (!error_ && !error) {
    ++seed_;
    --runs_left_;
  } else if (error) {
    if (!std::exchange(error_, std::move(error)))
      part_size_ = followed.choices().size();
    simplest_ = followed;
  }
}

std::optional<std::string> exploration::describe_failure() const {
  if (!error_)
    return std::nullopt;
  auto out = *error_;
  out += simplest_.faults().empty() ? "\n  No fault is needed: the scenario also fails without injected faults."
                                    : "\n  Faults that cause the failure:";
  for (const auto& sentence : simplest_.faults())
    out += "\n  - " + sentence;
  return out;
}

} // namespace signet::world
