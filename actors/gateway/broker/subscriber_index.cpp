#include "actors/gateway/broker/subscriber_index.hpp"

namespace signet::gateway {
namespace {

/// Each level is followed by a slash.
std::string literal_levels(const std::string& filter) {
  const auto wildcard = filter.find_first_of("+#");
  return wildcard == std::string::npos ? filter + "/" : filter.substr(0, wildcard);
}

} // namespace

void subscriber_index::add(mqtt_connection* connection, const std::vector<mqtt::subscription>& filters) {
  for (const auto& each : filters)
    by_prefix_[literal_levels(each.filter)].insert(connection);
}

void subscriber_index::remove(mqtt_connection* connection, const std::vector<mqtt::subscription>& filters) {
  for (const auto& each : filters)
    if (const auto found = by_prefix_.find(literal_levels(each.filter));
        found != by_prefix_.end() && found->second.erase(connection) > 0 && found->second.empty())
      by_prefix_.erase(found);
}

std::set<mqtt_connection*> subscriber_index::candidates(std::string_view topic) const {
  std::set<mqtt_connection*> out;
  if (by_prefix_.empty())
    return out;
  const auto levels = std::string{topic} + "/";
  for (std::size_t end = 0;; end = levels.find('/', end) + 1) {
    if (const auto found = by_prefix_.find(std::string_view{levels}.substr(0, end)); found != by_prefix_.end())
      out.insert(found->second.begin(), found->second.end());
    if (end == levels.size())
      return out;
  }
}

} // namespace signet::gateway
