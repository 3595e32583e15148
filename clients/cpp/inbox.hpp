#pragma once
// The receiving half of the public client: verified messages with explicit acknowledgement, across connections.
//
// A message is identified by its link, because positions are only a node's word. The cursor moves only over positions
// that the current connection has delivered, and only after the read history is durable.

#include "clients/cpp/failover_connection.hpp"
#include "clients/cpp/inbox_reader.hpp"
#include "clients/cpp/signet/client.hpp"

namespace signet::client_core {

class inbox {
public:
  /// receive() fails while it has returned this many messages that are not acknowledged.
  static constexpr std::size_t unacknowledged_max = 65'536;
  /// The link, and for a reference also the position, since pruned references all have the same link.
  using entry_key = std::pair<link, inbox_position>;
  static entry_key key_of_returned(const clients::message& message);

  /// The references must outlive this object. The inbox is subscribed to by the first receive().
  inbox(const home& where, const own_identity& who, failover_connection& connection, bool announces_key,
        warning_handler warn)
      : where_{where}, who_{who}, connection_{connection}, announces_key_{announces_key}, warn_{std::move(warn)} {}

  /// bad_signature: a node has sent a delivery that does not verify. The next call uses the next node.
  result<std::vector<clients::message>> receive(deadline until);
  status acknowledge(const clients::message& up_to);
  /// Acknowledges these messages and no others. The cursor stays before the first unacknowledged message.
  status acknowledge_only(std::set<entry_key> keys);
  /// Forgets these unacknowledged messages. They hold the cursor until a later connection has delivered them again.
  void set_aside(const std::set<entry_key>& keys);
  /// Makes receive() start again with a new connection, and repeat the unacknowledged messages that this delivers.
  void rewind();
  /// Chooses where a new connection starts to deliver; 0: behind the cursor. A later position is valid only if every
  /// message before it has been returned, and the cluster has not been restored since. Null: always 0.
  std::function<result<inbox_position>(client&)> choose_start;
  /// Runs on each new connection before the inbox is subscribed to. It may be null.
  std::function<status(client&)> before_subscribing;
  /// Whether receive() has returned everything up to this position. `cursor` is that of the node.
  bool has_reached(inbox_position end, inbox_position cursor) const {
    return std::max(delivered_up_to_, cursor) >= end;
  }
  /// Whether the node has confirmed the cursor for what this connection has delivered.
  bool is_cursor_confirmed() const { return is_subscribed() && health_; }
  /// Whether this connection has delivered an unacknowledged message, which the cursor cannot pass.
  bool is_cursor_held() const { return !holding_cursor_.empty() || first_set_aside_; }
  /// Of an unacknowledged message. 0: it does not expire.
  wall_ms expiry_of(const entry_key& key) const { return unacknowledged_keys_.at(key); }
  /// See message_opener::unload_keys().
  void unload_keys() {
    if (reader_)
      reader_->unload_keys();
  }
  /// Reads without waiting. False: receive() has nothing to do until the socket of the connection is readable.
  bool needs_receive();

private:
  static entry_key key_of(const inbox_entry& entry);

  bool is_subscribed() const { return subscribed_generation_ == connection_.generation(); }
  status subscribe(client& node);
  /// Handles at most one delivery.
  status receive_once(client& node, deadline until, std::vector<clients::message>& out);
  /// On failure, nothing of the delivery is returned or remembered.
  status take_delivery(bytes_view delivery, std::vector<clients::message>& out);
  /// Best effort: if the node is not told, it delivers the messages again and the read history filters them.
  void advance_cursor();

  const home& where_;
  const own_identity& who_;
  failover_connection& connection_;
  bool announces_key_;
  warning_handler warn_;

  // What the application has received and not acknowledged, oldest first and without bodies.
  std::deque<inbox_entry> unacknowledged_;
  std::map<entry_key, wall_ms> unacknowledged_keys_; // with their expiry
  std::set<entry_key> to_repeat_;                    // those of them that receive() has not returned since rewind()

  // Of the last connection that subscribed. Once it is closed, only the history of `reader_` may be used.
  std::uint64_t subscribed_generation_ = 0;
  std::optional<inbox_reader> reader_;
  std::deque<std::pair<inbox_position, entry_key>> holding_cursor_; // unacknowledged when they were delivered
  inbox_position delivered_up_to_{}, cursor_{};
  std::optional<inbox_position> first_set_aside_;
  bool must_repeat_ = false;
  status health_; // what needs_receive() has found
};

} // namespace signet::client_core
