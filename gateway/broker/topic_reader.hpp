#pragma once
// Queues the publishes of other accounts for the sessions of this one. Its position is saved in the same commit as
// those deliveries, so after a restart it continues exactly there.

#include "gateway/broker/publisher.hpp"

namespace signet::gateway {

class topic_reader {
public:
  /// The sessions must be loaded, and outlive it.
  topic_reader(account_context& context, publisher& to, session_table& sessions);
  ~topic_reader() { context_.shared.topics.detach(context_.config->id, saved_position_.has_value()); }

  void take_waiting();
  /// Call it before the session gets a subscription, so that this applies only to later messages.
  void prepare_subscription(const mqtt_session& session, const std::string& filter);
  /// After the account's rules have changed.
  void follow_settings();

private:
  void save_position();
  bool subscribe_sessions();

  account_context& context_;
  publisher& publisher_;
  session_table& sessions_;
  std::vector<std::string> rules_;
  std::uint64_t position_ = 0;
  std::optional<std::uint64_t> saved_position_; // nothing: no persistent session has needed one
};

} // namespace signet::gateway
