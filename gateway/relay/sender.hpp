#pragma once
// Signs and sends the messages of one account, a round at a time. All recipients of a round share one commit of the
// store and one round trip, and the next round is signed while the cluster works on the last one.

#include "gateway/relay/batch_pipeline.hpp"
#include "gateway/relay/recipient_checks.hpp"

namespace signet::gateway {

struct send_request {
  /// `send` first sends what still waits in the lanes. For the others, nothing may be waiting. `review` sends what a
  /// restore of the cluster has lost.
  enum class kind : std::uint8_t { send, review, keep_alive, close };
  kind what = kind::send;
  std::vector<submission> messages{};
  bool leaves_in_flight = false; ///< the round need not wait for the outcomes of these messages
  bool finds_watchers = false;
};

struct send_round {
  std::vector<send_outcome> outcomes;
  std::vector<submission> not_signed; ///< in their order
  std::optional<error> stalled;       ///< why messages still wait; another round must follow
  bool has_in_flight = false;         ///< another round must follow at once
  bool has_lost_messages = false;     ///< a review could not send all of them yet
  bool has_found_watcher = false;     ///< a recipient follows presence, and the round has signed nothing
};

/// Its functions block. One thread at a time.
class message_sender {
public:
  message_sender(const node_access& access, store& in) : access_{access}, store_{in} {}
  send_round run(const account_config& account, send_request request);

private:
  void run_round(const account_config& account, const std::function<status(client_core::client&)>& work);
  status review_lanes(const account_config& account, client_core::client& node);
  void keep_alive();
  void close();
  status open(const account_config& account);
  status send_all(const account_config& account, client_core::client& node, const send_request& how);
  status check_recipients(client_core::client& node, bool finds_watchers);
  result<std::size_t> sign_round(const account_config& account, client_core::client& node);
  void unload_idle_lanes();
  status prepare(const account_config& account, client_core::client& node);
  status follow_key_changes(client_core::client& node);
  status finish_lanes(const account_config& account, client_core::client& node);
  void abandon(const waiting_lane& lane);
  result<outgoing_lane*> find_lane(const account_config& account, client_core::client& node, const permalink& to);

  const node_access& access_;
  store& store_;
  std::vector<waiting_lane> unfinished_;
  send_round round_;
  std::unique_ptr<account_connection> connection_;
  std::map<permalink, std::unique_ptr<outgoing_lane>> lanes_;
  std::set<permalink> busy_; // their lanes may have waiting messages
  std::shared_ptr<const signing_key> key_;
  batch_pipeline pipeline_;
  recipient_checks checks_;
  std::size_t rounds_ = 0;
  std::uint64_t prepared_generation_ = 0;
  std::optional<std::uint64_t> keys_known_at_; // log index
  client_core::deadline next_key_check_{}, next_announcement_{};
};

} // namespace signet::gateway
