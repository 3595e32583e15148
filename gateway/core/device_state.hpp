#pragma once
// Records the connections and refusals of an account's MQTT clients, and makes its presence in the cluster follow them.
//
// Bots see an identity as online while it has a session. So while a bot watches, the account holds a session for as
// long as a client is connected, and ends all its idle ones when the last client has left.

#include "gateway/accounts/credentials.hpp"
#include "gateway/core/context.hpp"
#include "gateway/store/device_record.hpp"

namespace signet::gateway {

class device_state {
public:
  explicit device_state(account_context& context);

  void note_connection(const std::string& address, const std::string& client_id, const credential& proof);
  void note_disconnection();
  void note_refusal(const std::string& what);

  void advance();
  void finish_presence(const presence_shown& done);

private:
  void follow_presence();
  void save();

  account_context& context_;
  device_record record_;
  bool has_changed_ = false, is_running_ = false;
  std::uint64_t failures_ = 0;
  deadline leaves_at_{}, next_step_{}, next_save_{}, next_sighting_{};
  gauge_share connected_gauge_;
};

} // namespace signet::gateway
