#pragma once
// The MQTT sessions of an account, by client id. The persistent ones are also in the store:
//
//   sessions       account ‖ token u64 → expiry in seconds u64 ‖ end u64 ‖ client id, sized ‖ subscriptions
//   subscription   filter, sized ‖ QoS u8 ‖ No Local u8 ‖ flags u8 ‖ [identifier u32]
//   unreleased     account ‖ token u64 ‖ packet id u16 → fingerprint

#include "gateway/broker/subscriber_index.hpp"

namespace signet::gateway {

class session_table {
public:
  explicit session_table(account_context& context);

  session_ptr find(const std::string& client_id) const;
  std::vector<session_ptr> list() const;
  /// There must be none with this client id. Null: the account has too many.
  session_ptr create(const std::string& client_id, std::uint32_t expiry_s);
  void set_expiry(mqtt_session& session, std::uint32_t expiry_s);
  void erase(const session_ptr& session);

  /// Each returns whether the session had this filter.
  bool subscribe(mqtt_session& session, const std::string& filter, const subscription_options& options);
  bool unsubscribe(mqtt_session& session, const std::string& filter);
  subscriber_index& subscribers() { return subscribers_; }

  /// For a QoS 2 publish. It need not be stored if no subscriber has been given it.
  void note_unreleased(mqtt_session& session, mqtt::packet_id id, const digest& fingerprint, bool must_be_stored);
  /// For PUBREL.
  void release(mqtt_session& session, mqtt::packet_id id);

  /// Its queue has changed, or may be able to continue.
  void note_activity(mqtt_session& session) { active_.try_emplace(session.token, session.shared_from_this()); }
  bool has_active() const { return !active_.empty(); }
  session_ptr take_active() { return std::move(active_.extract(active_.begin()).mapped()); }
  /// Its expiry, its subscriptions or its connection have changed.
  void note_change(mqtt_session& session);
  /// Call it for each active session before a commit.
  void save(mqtt_session& session);
  /// Of the queues of all persistent sessions.
  std::size_t queued_bytes() const { return queued_bytes_.get(); }

private:
  session_ptr load_session(const storage::row& row);
  bytes unreleased_key(const mqtt_session& session, mqtt::packet_id id) const;

  account_context& context_;
  gauge_share queued_bytes_;
  std::map<std::string, session_ptr> by_client_id_;
  subscriber_index subscribers_{context_};
  std::map<std::uint64_t, session_ptr> active_; // by token
  std::set<std::uint64_t> changed_;
};

} // namespace signet::gateway
