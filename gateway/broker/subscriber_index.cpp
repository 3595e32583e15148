#include "gateway/broker/subscriber_index.hpp"

#include "messages/mqtt/topics.hpp"

namespace signet::gateway {
namespace {

/// Each level is followed by a slash.
std::string literal_levels(std::string_view filter) {
  const std::string plain{unshared(filter)};
  const auto wildcard = plain.find_first_of("+#");
  return wildcard == std::string::npos ? plain + "/" : plain.substr(0, wildcard);
}

} // namespace

std::string_view unshared(std::string_view filter) {
  constexpr std::string_view prefix = "$share/";
  return filter.starts_with(prefix) ? filter.substr(filter.find('/', prefix.size()) + 1) : filter;
}

mqtt_session* subscriber_index::subscribers::choose(const std::function<bool(const mqtt_session&)>& is_suitable) {
  auto each = by_token.upper_bound(last_chosen);
  for (std::size_t tried = 0; tried < by_token.size(); ++tried, ++each) {
    if (each == by_token.end())
      each = by_token.begin();
    if (is_suitable(*each->second)) {
      last_chosen = each->first;
      return each->second;
    }
  }
  return nullptr;
}

void subscriber_index::add(mqtt_session& session, const std::string& filter) {
  by_prefix_[literal_levels(filter)][filter].by_token[session.token] = &session;
}

void subscriber_index::remove(const mqtt_session& session, const std::string& filter) {
  const auto prefix = literal_levels(filter);
  auto& filters = by_prefix_.at(prefix);
  auto& sessions = filters.at(filter).by_token;
  sessions.erase(session.token);
  if (sessions.empty())
    filters.erase(filter);
  if (filters.empty())
    by_prefix_.erase(prefix);
}

subscriber_index::subscribers* subscriber_index::find(const std::string& filter) {
  const auto filters = by_prefix_.find(literal_levels(filter));
  return filters != by_prefix_.end() && filters->second.contains(filter) ? &filters->second.at(filter) : nullptr;
}

void subscriber_index::for_each_match(std::string_view topic,
                                      const std::function<void(const std::string&, subscribers&)>& visit) {
  if (by_prefix_.empty())
    return;
  const auto levels = std::string{topic} + "/";
  for (std::size_t end = 0;; end = levels.find('/', end) + 1) {
    if (const auto found = by_prefix_.find(std::string_view{levels}.substr(0, end)); found != by_prefix_.end())
      for (auto& [filter, sessions] : found->second)
        if (mqtt::matches(unshared(filter), topic))
          visit(filter, sessions);
    if (end == levels.size())
      return;
  }
}

} // namespace signet::gateway
