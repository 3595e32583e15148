#include "recorded_settings.hpp"

#include "context_parts.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

const outside_call* find_in_any_turn(const course& within, std::string_view name) {
  for (std::size_t turn = 0; turn <= within.past.size(); ++turn) {
    const auto& calls = within.request(turn).outside;
    if (const auto found = std::ranges::find(calls, name, &outside_call::name); found != calls.end())
      return &*found;
  }
  return nullptr;
}

bool is_secret_setting(const turn_request& now, std::string_view name) {
  const auto names = " " + find_setting(now, secret_names_setting).value_or("");
  return names.find(" " + std::string{name} + " ") != std::string::npos;
}

} // namespace

std::optional<std::string> find_setting(const turn_request& now, std::string_view name) {
  const auto found = now.config.find(name);
  return found == now.config.end() ? std::nullopt : std::optional{found->second};
}

std::optional<std::string> recorded_settings::read(const course& within, std::string_view name) {
  const auto recorded_as = "signet:setting/" + std::string{name};
  if (!answers_.contains(recorded_as)) {
    auto current = find_setting(within.now, name);
    const auto* recorded = find_in_any_turn(within, recorded_as);
    if (recorded == nullptr && is_secret_setting(within.now, name))
      return current;
    if (recorded == nullptr)
      recorded = &unrecorded_.emplace_back(outside_call{recorded_as, current ? "=" + *current : ""});
    answers_.emplace(recorded_as, recorded->answer);
  }
  const auto& answer = answers_.at(recorded_as);
  return answer.empty() ? std::nullopt : std::optional{answer.substr(1)};
}

void recorded_settings::record_new(std::vector<outside_call>& into) {
  std::ranges::move(std::exchange(unrecorded_, {}), std::back_inserter(into));
}

} // namespace signet::bots
