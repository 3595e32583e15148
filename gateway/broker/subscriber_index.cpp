#include "gateway/broker/subscriber_index.hpp"

namespace signet::gateway {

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
  filters_.find_or_add(unshared(filter))[filter].by_token[session.token] = &session;
  if (may_match_shared(*context_.config, unshared(filter)))
    context_.shared.topics.subscribe(context_.config->id, filter, session.is_persistent());
}

void subscriber_index::remove(const mqtt_session& session, const std::string& filter) {
  auto& sessions = find(filter)->by_token;
  sessions.erase(session.token);
  if (!sessions.empty())
    return;
  filters_.erase(unshared(filter), filter);
  if (!context_.config->subscribe.empty())
    context_.shared.topics.unsubscribe(context_.config->id, filter);
}

subscriber_index::subscribers* subscriber_index::find(const std::string& filter) {
  auto* const found = filters_.find(unshared(filter));
  return found != nullptr && found->contains(filter) ? &found->at(filter) : nullptr;
}

void subscriber_index::for_each_match(std::string_view topic,
                                      const std::function<void(const std::string&, subscribers&)>& visit) {
  filters_.for_each_match(topic, [&](auto& found) {
    for (auto& [filter, sessions] : found)
      visit(filter, sessions);
  });
}

} // namespace signet::gateway
