#pragma once
// The wills of connections, from CONNECT until they are cancelled or have an outcome. No client can repeat a will, so
// it is stored, and a deduplication key keeps a restart from sending it twice.
//
//   wills   account ‖ number u64 → session token u64 ‖ due u64 ‖ the message, as in local_message.hpp
//   due     a time; or, below 2^32, the delay in seconds that starts when the gateway does

#include "gateway/broker/publisher.hpp"

namespace signet::gateway {

class waiting_wills {
public:
  /// Resumes the stored wills, oldest first.
  waiting_wills(account_context& context, publisher& to, refusals& refused, const session_table& sessions);

  /// For a new connection. The session must have no will.
  void add(const session_ptr& session, local_message_ptr message, std::uint32_t delay_s);
  /// The next three do nothing unless the session has a will.
  void start_delay(const mqtt_session& session);
  void cancel(const mqtt_session& session);
  void publish_now(const mqtt_session& session);
  /// Publishes those that are due.
  void advance();

private:
  struct will {
    session_ptr session; ///< null: it has not survived a restart
    local_message_ptr message;
    std::uint64_t number = 0;
    std::uint32_t delay_s = 0;
    deadline due = deadline::max();
  };
  void write_row(will& what, std::uint64_t due);
  void schedule(will what, std::uint64_t delay_ms);
  std::optional<will> take(std::uint64_t token);
  void publish(const will& what);
  void finish(const will& what, const status& outcome);

  account_context& context_;
  publisher& publisher_;
  refusals& refused_;
  std::map<std::uint64_t, will> by_token_;
  std::set<std::pair<deadline, std::uint64_t>> delayed_; // with the token
  std::uint64_t last_number_;
  std::size_t published_bytes_ = 0; // of wills that have no outcome yet
};

} // namespace signet::gateway
