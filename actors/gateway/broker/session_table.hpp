#pragma once
// The MQTT sessions of an account, by client id. Those that outlive their connection are also in the store:
//
//   sessions   account ‖ token u64 → expiry in seconds u64 ‖ end u64 ‖ client id, sized ‖ subscriptions
//   subscription   filter, sized ‖ QoS u8 ‖ No Local u8 ‖ Retain As Published u8

#include "actors/gateway/broker/context.hpp"
#include "actors/gateway/broker/local_message.hpp"

namespace signet::gateway {

class mqtt_connection;

inline constexpr std::uint32_t session_expiry_max_s = 30 * 86'400;

struct mqtt_session {
  std::string client_id;
  std::uint64_t token = 0; ///< random; distinguishes the sessions that have had one client id
  std::uint32_t expiry_s = 0;
  std::vector<mqtt::subscription> subscriptions{};
  bool is_stored = false; ///< the store may have a row for this client id

  mqtt_connection* connection = nullptr;
  wall_ms ends{};                         ///< while there is no connection
  std::set<mqtt::packet_id> unreleased{}; ///< of QoS 2 publishes on ignored topics
  bool has_packet_keys = false;
};
using session_ptr = std::shared_ptr<mqtt_session>;

class session_table {
public:
  explicit session_table(account_context& context);

  session_ptr find(const std::string& client_id) const;
  /// There must be none with this client id. Null: the account has too many.
  session_ptr create(const std::string& client_id);
  /// Brings the store up to date with the session. `on_durable` may be null, and may be called at once.
  void save(mqtt_session& session, task on_durable = nullptr);
  void erase(const session_ptr& session);
  std::vector<session_ptr> find_disconnected() const;

private:
  bytes key_of(const mqtt_session& session) const;
  void erase_row(const std::string& client_id, store::change what, task on_durable = nullptr);

  account_context& context_;
  std::map<std::string, session_ptr> by_client_id_;
  std::multiset<std::string> being_erased_; ///< client ids whose erased rows may still be on the disk
};

} // namespace signet::gateway
