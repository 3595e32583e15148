#pragma once
// Distributes an account's inbox to its consumers: MQTT subscribers, HTTP requests and the webhook.
//
// Each consumer gets the matching unacknowledged messages once, in inbox order. The first acknowledgement settles a
// message. One that nobody acknowledges stays at the node and holds the cursor, but does not delay later messages.
//
// The gateway stores no received message. A short-lived cache serves consumers that come and go, such as polling
// clients. If it no longer has every unacknowledged message, a new consumer makes the inbox be read again.

#include "actors/gateway/broker/context.hpp"
#include "actors/gateway/relay/receiver.hpp"

#include <unordered_map>

namespace signet::gateway {

/// Its functions may call the window.
class inbox_consumer {
public:
  virtual ~inbox_consumer() = default;
  virtual bool matches(const received& message) const = 0;
  virtual void take(std::vector<received_ptr> messages) = 0;
  /// The inbox is not read while a consumer is full.
  virtual bool is_full() const = 0;
  /// Whether it has taken messages that it has not passed on yet.
  virtual bool has_queued() const { return false; }
  /// Discards those messages, and returns their ids. It must not call the window.
  virtual std::vector<message_id> give_back() { return {}; }
  /// The answer to find_end().
  virtual void on_end(const status&) {}
};
using consumer_ptr = std::shared_ptr<inbox_consumer>;

class inbox_window {
public:
  explicit inbox_window(account_context& context);
  ~inbox_window();

  /// The consumer gets the messages that are read from now on.
  void add(const consumer_ptr& consumer);
  /// Adds it if necessary, and also gives it the earlier unacknowledged messages that it has not had.
  void add_from_start(const consumer_ptr& consumer);
  void find_end(const consumer_ptr& consumer);
  void remove(const inbox_consumer* consumer);

  /// For a message that a consumer was given.
  void acknowledge(const message_id& id) { to_settle_.push_back(id); }
  /// Also for messages that this process has not read yet. An id that is not in the inbox counts as acknowledged.
  /// `then` also waits until the cluster has the cursor, unless a full consumer prevents reading.
  void acknowledge_durably(const std::vector<message_id>& ids, std::function<void(const status&)> then);

  /// Starts a step of the receiver if one is due.
  void advance();
  /// Call it every few seconds while is_connected().
  void tick();
  bool is_connected() const { return receiver_ != nullptr; }

private:
  struct member {
    consumer_ptr consumer;
    std::set<message_id> given{};
    bool seeks_end = false, is_in_step = false;
  };
  struct waiter {
    std::vector<message_id> sought;
    std::function<void(const status&)> then;
  };
  bool is_ready(const waiter& which) const;
  void give(const inbox_consumer* to, const std::vector<received_ptr>& messages);
  void settle(const message_id& id);
  void drop_cache();
  void read_again();
  void limit_queue_age();
  void track_pause();
  bool has_paused_too_long() const;
  bool wants_messages() const;
  void start_step(bool wants);
  void finish_step(read_result done, const std::set<message_id>& acknowledged);
  void take_messages(std::vector<received_ptr> messages);
  void report_end(const status& how);
  void forget_socket();
  std::vector<const inbox_consumer*> consumers() const;

  account_context& context_;
  std::shared_ptr<message_receiver> receiver_;
  std::unordered_map<const inbox_consumer*, member> members_;

  std::set<message_id> outstanding_; // read, and not acknowledged
  std::deque<received_ptr> cache_;
  std::size_t cache_bytes_ = 0;
  deadline cache_expires_{};
  bool is_cache_complete_ = true, must_rewind_ = false;
  std::optional<wall_ms> behind_since_; // no tick since then has found that all consumers have caught up
  /// The time for which deliveries have waited in the connection without being read, since it was last empty.
  struct reading_pause {
    std::uint64_t total_ms = 0;
    std::optional<wall_ms> since{};
    bool is_unattended = false; // it had another cause than a full consumer
  } pause_;

  std::vector<message_id> to_settle_;
  std::set<message_id> to_save_, sought_, sought_in_step_;
  std::size_t saving_ = 0;        // acknowledgements in the running step
  bool is_cursor_behind_ = false; // the inbox is then read even without consumers
  std::vector<waiter> waiters_, waiters_in_step_;

  bool is_running_ = false, is_backing_off_ = false, seeks_end_ = false;
  int socket_ = -1; // watched; otherwise there may be something to read
  std::uint64_t failures_ = 0;
  deadline last_used_{}, next_keep_alive_{};
  gauge_share outstanding_gauge_, unsaved_gauge_;
};

} // namespace signet::gateway
