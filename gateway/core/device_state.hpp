#pragma once
// Records the connections and refusals of an account's MQTT clients, and makes its presence in the cluster follow them.
//
// Only the presence_session makes the account look online. While a bot watches, it is open for as long as a client is
// connected. An account that has never had an MQTT client is online for a while after each message.

#include "gateway/accounts/credentials.hpp"
#include "gateway/core/context.hpp"
#include "gateway/store/device_record.hpp"

namespace signet::gateway {

class device_state {
public:
  explicit device_state(account_context& context);

  void note_connection(const std::string& address, const std::string& client_id, const credential& proof);
  void note_disconnection(const credential& proof);
  /// The record describes one client, which must be connected if any is.
  bool shows(const std::string& client_id) const { return record_.client == client_id; }
  void show(const std::string& address, const std::string& client_id, const credential& proof);
  void note_refusal(const std::string& what);

  void advance();
  void finish_presence(const presence_shown& done);

private:
  void follow_presence();
  void note_credentials();
  void save();

  account_context& context_;
  device_record record_;
  std::map<std::string, std::size_t> connections_; // by credential
  bool has_changed_ = false, is_running_ = false;
  std::uint64_t failures_ = 0;
  deadline leaves_at_{}, next_step_{}, next_save_{}, next_sighting_{};
  gauge_share connected_gauge_;
};

} // namespace signet::gateway
