#pragma once
// One message for each topic. A search looks only at the topics that share the rarest literal level of its filter.

#include "gateway/store/local_message.hpp"

#include <map>
#include <set>

namespace signet::gateway {

class topic_values {
public:
  /// Returns the message that it replaces, or null. An empty payload only deletes that.
  local_message_ptr put(const local_message_ptr& message);
  /// Null: there is none.
  local_message_ptr get(std::string_view topic) const;
  void erase(const std::string& topic);
  /// In the order of their topics.
  std::vector<local_message_ptr> find(std::string_view filter) const;
  std::vector<local_message_ptr> list() const;

private:
  using level_key = std::pair<std::size_t, std::string>; // its depth and its text

  std::map<std::string, local_message_ptr, std::less<>> by_topic_;
  std::map<level_key, std::set<std::string_view>> by_level_; // these refer to the keys of by_topic_
};

} // namespace signet::gateway
