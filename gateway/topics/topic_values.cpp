#include "gateway/topics/topic_values.hpp"

#include "gateway/accounts/topic_rules.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway {
namespace {

/// The limit keeps the memory of the index in proportion to that of the messages.
std::vector<std::pair<std::size_t, std::string>> indexed_levels(std::string_view topic) {
  constexpr std::size_t depth_max = 8;
  std::vector<std::pair<std::size_t, std::string>> out;
  for (const auto level : split_levels(topic) | std::views::take(depth_max))
    out.emplace_back(out.size(), level);
  return out;
}

} // namespace

local_message_ptr topic_values::put(const local_message_ptr& message) {
  const auto& topic = message->packet.topic;
  if (message->packet.payload.empty()) {
    auto earlier = get(topic);
    erase(topic);
    return earlier;
  }
  const auto [at, is_new] = by_topic_.try_emplace(topic);
  if (is_new)
    for (auto& level : indexed_levels(topic))
      by_level_[std::move(level)].insert(at->first);
  return std::exchange(at->second, message);
}

local_message_ptr topic_values::get(std::string_view topic) const {
  const auto found = by_topic_.find(topic);
  return found == by_topic_.end() ? nullptr : found->second;
}

void topic_values::erase(const std::string& topic) {
  const auto removed = by_topic_.extract(topic);
  if (!removed)
    return;
  for (const auto& level : indexed_levels(topic))
    if (auto& topics = by_level_.at(level); topics.erase(topic) > 0 && topics.empty())
      by_level_.erase(level);
}

std::vector<local_message_ptr> topic_values::find(std::string_view filter) const {
  if (!mqtt::has_wildcard(filter))
    return get(filter) ? std::vector{get(filter)} : std::vector<local_message_ptr>{};
  const std::set<std::string_view>* rarest = nullptr;
  for (const auto& level : indexed_levels(filter)) {
    if (mqtt::has_wildcard(level.second))
      continue;
    const auto found = by_level_.find(level);
    if (found == by_level_.end())
      return {};
    if (rarest == nullptr || found->second.size() < rarest->size())
      rarest = &found->second;
  }
  std::vector<local_message_ptr> out;
  const auto add_if_matched = [&](std::string_view topic) {
    if (mqtt::matches(filter, topic))
      out.push_back(get(topic));
  };
  if (rarest != nullptr)
    std::ranges::for_each(*rarest, add_if_matched);
  else
    std::ranges::for_each(by_topic_ | std::views::keys, add_if_matched);
  return out;
}

std::vector<local_message_ptr> topic_values::list() const {
  return by_topic_ | std::views::values | std::ranges::to<std::vector>();
}

} // namespace signet::gateway
