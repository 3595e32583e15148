// Many worlds in which much goes wrong; of the first one that fails, the simplest that still does.
#include "node.hpp"

#include <algorithm>
#include <optional>

namespace signet::testing {
namespace {

constexpr std::uint32_t simpler_tries_max = 400;

struct played {
  std::optional<std::string> failed;  ///< nothing: the scenario holds
  std::vector<std::uint32_t> chosen;
  std::vector<std::string> told;
};

using player = std::function<played(fate)>;

std::optional<std::string> find_failure(world& in, const std::function<void(world&)>& scenario) {
  try {
    scenario(in);
    return std::nullopt;
  } catch (const std::exception& why) {
    return why.what();
  } catch (...) {
    return "an exception that is not a std::exception";
  }
}

/// Writes zeros over longer and shorter parts as long as it fails.
played simplify(played worst, const player& play) {
  std::uint32_t tries = 0;
  for (auto part = worst.chosen.size(); part > 0; part /= 2)
    for (std::size_t at = 0; at < worst.chosen.size() && tries < simpler_tries_max; at += part) {
      auto simpler = worst.chosen;
      const auto begin = simpler.begin() + static_cast<std::ptrdiff_t>(at);
      const auto end = begin + static_cast<std::ptrdiff_t>(std::min(part, simpler.size() - at));
      if (std::all_of(begin, end, [](auto choice) { return choice == 0; }))
        continue;
      std::fill(begin, end, 0u);
      ++tries;
      if (auto once_more = play(fate{std::move(simpler)}); once_more.failed)
        worst = std::move(once_more);
    }
  return worst;
}

std::string describe(const played& worst, std::uint64_t seed) {
  auto out = *worst.failed;
  out += worst.told.empty() ? "\n  No fault is needed: the scenario also fails without injected faults." : "\n  Faults that cause the failure:";
  for (const auto& sentence : worst.told)
    out += "\n  - " + sentence;
  return out + "\n  To reproduce it, call repeat(" + std::to_string(seed) + ", scenario) in place of explore.";
}

} // namespace

void world::repeat(std::uint64_t seed, const std::function<void(world&)>& scenario) {
  const player play = [&](fate ahead) {
    world in{node_->anew(seed, std::move(ahead))};
    played out;
    out.failed = find_failure(in, scenario);
    out.chosen = in.node_->what_happened().chosen();
    out.told = in.node_->what_happened().told();
    return out;
  };
  if (auto first = play(fate{seed}); first.failed)
    throw failure{describe(simplify(std::move(first), play), seed)};
}

void world::explore(std::uint32_t runs, const std::function<void(world&)>& scenario) {
  for (std::uint64_t run = 0; run < runs; ++run)
    repeat(node_->seed() + run, scenario);
}

} // namespace signet::testing
