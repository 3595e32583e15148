#pragma once
// Reads and acknowledges the inbox of one account, a step at a time.

#include "gateway/accounts/peer_names.hpp"
#include "gateway/relay/node_access.hpp"
#include "gateway/relay/received.hpp"

namespace signet::gateway {

/// The parts are carried out in this order.
struct read_request {
  std::set<message_id> acknowledged;
  std::set<message_id> set_aside{};            ///< see inbox::set_aside()
  std::optional<std::uint64_t> rewinds_from{}; ///< the unacknowledged messages from this position on come again
  bool discards_waiting = false; ///< deliveries that wait in the connection are read from the cluster again
  bool wants_messages = false;
  bool finds_end = false; ///< waits until a message has come, or the node has shown that there is none
  bool wants_progress = false;
};

/// What a new connection has found.
struct inbox_start {
  std::string history;            ///< names the cluster and its last restore
  std::uint64_t acknowledged = 0; ///< under any key of the identity
};

struct read_result {
  status acknowledged; ///< success: they are durable
  status read;
  std::vector<received_ptr> messages;
  bool is_at_end = false;
  bool is_cursor_behind = false;       ///< the cluster lacks saved acknowledgements, and gets them only by reading
  int socket = -1;                     ///< becomes readable when there is more to read; -1: there may be more already
  std::vector<std::string> progress{}; ///< of steps, as JSON
  std::optional<inbox_start> start{};
};

/// Its functions block. One thread at a time.
class message_receiver {
public:
  message_receiver(const node_access& access, peer_names& names) : access_{access}, names_{names} {}
  read_result run(const account_config& account, const read_request& request);

private:
  read_result acknowledge_and_read(const account_config& account, const read_request& request);
  status open(const account_config& account);
  std::vector<std::string> take_progress(const account_config& account);
  result<std::vector<clients::message>> receive_or_find_end();
  status describe(const account_config& account, std::vector<clients::message> messages,
                  std::vector<received_ptr>& into);
  result<client_core::deadline> find_deadline(wall_ms expires);
  result<inbox_position> choose_start(client_core::client& node);

  const node_access& access_;
  peer_names& names_;
  std::unique_ptr<account_connection> connection_;
  std::optional<client_core::inbox> inbox_;
  client_core::deadline busy_until_{};
  std::optional<inbox_start> new_start_;
  std::string history_;
  std::uint64_t next_position_ = 0; // the window has been given all messages before it
  bool is_cursor_behind_ = false;
};

} // namespace signet::gateway
