#pragma once
// Finds the connections that may be subscribed to a topic, without looking at all of them. A filter is indexed by its
// levels before the first wildcard.

#include "messages/mqtt/packets.hpp"

#include <map>
#include <set>

namespace signet::gateway {

class mqtt_connection;

class subscriber_index {
public:
  void add(mqtt_connection* connection, const std::vector<mqtt::subscription>& filters);
  /// `filters` are those that were added.
  void remove(mqtt_connection* connection, const std::vector<mqtt::subscription>& filters);
  std::set<mqtt_connection*> candidates(std::string_view topic) const;

private:
  std::map<std::string, std::set<mqtt_connection*>, std::less<>> by_prefix_;
};

} // namespace signet::gateway
