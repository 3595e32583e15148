#include "recorded_settings.hpp"

#include "context_parts.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

constexpr std::string_view setting_prefix = "signet:setting/";

std::string answer_for_setting(const turn_request& now, std::string_view name) {
  const auto current = find_setting(now, name);
  return current ? "=" + *current : "";
}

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
  const auto recorded_as = std::string{setting_prefix} + std::string{name};
  if (!answers_.contains(recorded_as)) {
    const auto* recorded = current_.contains(name) ? nullptr : find_in_any_turn(within, recorded_as);
    if (recorded == nullptr && is_secret_setting(within.now, name))
      return read_current(within.now, name);
    if (recorded == nullptr)
      recorded = &unrecorded_.emplace_back(outside_call{recorded_as, answer_for_setting(within.now, name)});
    answers_.emplace(recorded_as, recorded->answer);
  }
  const auto& answer = answers_.at(recorded_as);
  return answer.empty() ? std::nullopt : std::optional{answer.substr(1)};
}

std::optional<std::string> recorded_settings::read_current(const turn_request& now, std::string_view name) {
  return current_.insert_or_assign(std::string{name}, find_setting(now, name)).first->second;
}

bool recorded_settings::are_valid_for(const turn_request& request) const {
  const auto is_unchanged = [&](const auto& read) { return find_setting(request, read.first) == read.second; };
  // Turns that another process has run may have recorded the value.
  const auto is_still_unrecorded = [&](const outside_call& read) {
    const auto name = std::string_view{read.name}.substr(setting_prefix.size());
    const auto has_record = [&](const journal_step& turn) {
      return turn.request.find(setting_prefix) != std::string::npos;
    };
    return !is_secret_setting(request, name) && answer_for_setting(request, name) == read.answer &&
           std::ranges::none_of(request.journal, has_record);
  };
  return std::ranges::all_of(current_, is_unchanged) && std::ranges::all_of(unrecorded_, is_still_unrecorded);
}

void recorded_settings::record_new(std::vector<outside_call>& into) {
  std::ranges::move(std::exchange(unrecorded_, {}), std::back_inserter(into));
}

} // namespace signet::bots
