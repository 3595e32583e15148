#pragma once
// Finds the sessions that are subscribed to a topic, and tells the topic_exchange what they want of other accounts.

#include "gateway/accounts/topic_rules.hpp"
#include "gateway/broker/mqtt_session.hpp"

namespace signet::gateway {

class subscriber_index {
public:
  struct subscribers {
    std::map<std::uint64_t, mqtt_session*> by_token;
    std::uint64_t last_chosen = 0;
    /// The sessions take turns. Null: `is_suitable` holds for none.
    mqtt_session* choose(const std::function<bool(const mqtt_session&)>& is_suitable);
  };

  explicit subscriber_index(account_context& context) : context_{context} {}

  void add(mqtt_session& session, const std::string& filter);
  void remove(const mqtt_session& session, const std::string& filter);
  /// Null: nobody has this filter.
  subscribers* find(const std::string& filter);
  void for_each_match(std::string_view topic,
                      const std::function<void(const std::string& filter, subscribers&)>& visit);

private:
  account_context& context_;
  filter_tree<std::map<std::string, subscribers>> filters_; // with the name of their share
};

} // namespace signet::gateway
