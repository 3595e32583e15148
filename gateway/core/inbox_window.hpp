#pragma once
// Reads an account's inbox for its consumers: MQTT subscribers, HTTP requests and the webhook.
//
// Each consumer gets the matching messages that its reader has not acknowledged once, in inbox order. An unsettled
// message stays at the node and holds the cursor, but does not delay later messages.
//
// The gateway stores no received message. A short-lived cache serves consumers that come and go, such as polling
// clients. If it lacks a message that a new consumer needs, the inbox is read again from there.

#include "gateway/core/acknowledgements.hpp"
#include "gateway/core/unsettled_messages.hpp"

namespace signet::gateway {

class inbox_window {
public:
  explicit inbox_window(account_context& context);

  inbox_readers& readers() { return readers_; }

  /// The consumer gets the messages that are read from now on.
  void add(const consumer_ptr& consumer);
  /// Adds it if necessary, and also gives it the earlier messages that it needs.
  void add_from_start(const consumer_ptr& consumer);
  /// The consumer gets the message again, unless it is acknowledged.
  void offer_again(const consumer_ptr& consumer, const message_id& id);
  /// The consumer is told when it has been given everything that the inbox holds now.
  void find_end(const inbox_consumer* consumer) { consumers_.seek_end(consumer); }
  void remove(const inbox_consumer* consumer);

  /// For a message that a consumer was given.
  void acknowledge(const std::string& reader, const message_id& id) { answers_.push_back({reader, id, false}); }
  /// The same, but durable with the next commit. `may_be_unread`: an earlier connection or process has delivered it.
  void acknowledge_with_commit(const std::string& reader, const message_id& id, bool may_be_unread);
  /// Also for messages that this process has not read yet. An id that is not in the inbox counts as acknowledged.
  /// `then` also waits until the cluster has the cursor, unless a full consumer pauses the reading.
  void acknowledge_durably(const std::string& reader, const std::vector<message_id>& ids,
                           std::function<void(const status&)> then);
  /// The reader cannot take this message, so it does not keep it in the inbox.
  void decline(const std::string& reader, const message_id& id) { answers_.push_back({reader, id, true}); }

  /// It changes when the window forgets unsettled messages, as it does after a while without consumers.
  std::uint64_t generation() const { return generation_; }
  bool may_have_forgotten(const message_id& id, std::uint64_t since_generation) const {
    return generation_ != since_generation && !unsettled_.contains(id);
  }

  /// After the account's settings have changed.
  void follow_settings() { unsettled_.review(); }
  /// Call it about once a minute.
  void expire_readers();
  /// Call it before each commit.
  void save();
  /// Starts a step of the receiver if one is due.
  void advance();
  void finish_step(read_result done);
  /// The connection that the last step has left idle has input.
  void note_readable() { is_idle_ = false; }

private:
  struct answer {
    std::string reader;
    message_id id;
    bool declines;
  };
  struct waiter {
    std::vector<message_id> sought;
    std::function<void(const status&)> then;
    std::optional<std::uint64_t> commit{}; // of its positions
  };

  bool is_ready(const waiter& which);
  void take_answers();
  void seek(const std::string& reader, const message_id& id);
  void on_removed(const message_id& id, bool is_settled);
  bool has_savable() const;
  void begin_saving();
  void drop_cache();
  void read_again(std::uint64_t from);
  void track_pause();
  bool has_paused_too_long() const;
  bool seeks_end() const;
  bool wants_messages();
  void start_step(bool wants);
  void finish_saving(const status& how);
  bool take_start(const inbox_start& start);
  void note_failure(const error& why);
  void take_message(const received& message);
  void take_messages(std::vector<received_ptr> messages);
  void report_end(const status& how);
  void close_receiver();
  void tick();

  account_context& context_;
  inbox_readers readers_;
  inbox_consumers consumers_;
  unsettled_messages unsettled_;
  early_acknowledgements sought_;

  std::deque<received_ptr> cache_; // in inbox order
  std::size_t cache_bytes_ = 0;
  deadline cache_expires_{};
  std::optional<std::uint64_t> rewind_from_;
  bool must_follow_progress_ = false; ///< a stream has opened since the last step began

  /// The time for which deliveries have waited in the connection without being read, since it was last empty.
  struct reading_pause {
    std::uint64_t total_ms = 0;
    std::optional<wall_ms> since{};
    bool is_unattended = false; // it had another cause than a full consumer
  } pause_;

  std::vector<answer> answers_;
  bool needs_commit_ = false; // a packet waits for these answers
  /// The settled messages that the receiver has yet to save, each with the commit that must be durable before that.
  std::map<message_id, std::uint64_t> to_save_;
  std::set<message_id> saving_; // by the running step
  std::set<message_id> to_set_aside_;
  std::vector<message_id> sought_in_step_;
  // The inbox is then read even without consumers.
  bool is_cursor_behind_ = false, must_review_ = false, reviews_in_step_ = false;
  std::vector<waiter> waiters_, waiters_in_step_;

  bool is_connected_ = false, is_running_ = false, has_read_ = false;
  bool is_idle_ = false; // otherwise there may be something to read
  std::uint64_t failures_ = 0, generation_ = 0;
  deadline last_used_{}, next_keep_alive_{}, next_tick_{}, next_save_{}, retry_at_{};
  gauge_share outstanding_gauge_, unsaved_gauge_;
};

} // namespace signet::gateway
