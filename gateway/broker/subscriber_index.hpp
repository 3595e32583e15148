#pragma once
// Finds the sessions that are subscribed to a topic, without looking at all of them. A filter is indexed by its levels
// before the first wildcard.

#include "gateway/broker/mqtt_session.hpp"

namespace signet::gateway {

/// The filter without "$share/NAME/".
std::string_view unshared(std::string_view filter);

class subscriber_index {
public:
  struct subscribers {
    std::map<std::uint64_t, mqtt_session*> by_token;
    std::uint64_t last_chosen = 0;
    /// The sessions take turns. Null: `is_suitable` holds for none.
    mqtt_session* choose(const std::function<bool(const mqtt_session&)>& is_suitable);
  };

  void add(mqtt_session& session, const std::string& filter);
  void remove(const mqtt_session& session, const std::string& filter);
  /// Null: nobody has this filter.
  subscribers* find(const std::string& filter);
  void for_each_match(std::string_view topic,
                      const std::function<void(const std::string& filter, subscribers&)>& visit);

private:
  std::map<std::string, std::map<std::string, subscribers>, std::less<>> by_prefix_;
};

} // namespace signet::gateway
