#pragma once
// The wills of ended connections, until they are cancelled or have an outcome. No client can repeat a will, so it is
// stored, and a deduplication key keeps a restart from sending it twice.
//
//   wills   account ‖ number u64 → session token u64 ‖ due time u64 ‖ the message, as in local_message.hpp

#include "actors/gateway/broker/publisher.hpp"

namespace signet::gateway {

class waiting_wills {
public:
  /// Resumes the stored wills, oldest first.
  waiting_wills(account_context& context, publisher& to, const session_table& sessions);

  /// The session must have no delayed will.
  void add(const session_ptr& session, local_message_ptr message, std::chrono::seconds delay);
  /// The next three do nothing unless the session has a delayed will.
  void cancel(const mqtt_session& session);
  void publish_now(const session_ptr& session);
  void publish_if_due(const session_ptr& session);

private:
  struct will {
    std::uint64_t number = 0;
    local_message_ptr message;
    deadline due{};
  };
  void schedule(const session_ptr& session, will what, std::chrono::milliseconds delay);
  void publish(const session_ptr& session, const will& what);
  void erase_row(std::uint64_t number);

  account_context& context_;
  publisher& publisher_;
  std::map<std::uint64_t, will> delayed_; // by session token
  std::uint64_t last_number_;
  std::size_t published_bytes_ = 0; // of wills that have no outcome yet
};

} // namespace signet::gateway
