#pragma once
// The consumers of an inbox, and how they pace its reading.
//
// A consumer that is full pauses the reading, so that nothing is read twice. After a second, it no longer
// delays those that have room. If it falls too far behind, it is suspended, and later starts again with the
// unacknowledged messages.

#include "gateway/core/inbox_readers.hpp"

namespace signet::gateway {

/// Its functions may call the window.
class inbox_consumer {
public:
  virtual ~inbox_consumer() = default;
  /// For which it acknowledges. With every_reader, it also gets the messages that some readers have acknowledged.
  virtual const std::string& reader() const = 0;
  virtual bool matches(const received& message) const = 0;
  virtual void take(std::vector<received_ptr> messages) = 0;
  virtual bool is_full() const = 0;
  /// Whether its client may take any number of messages without acknowledging them.
  virtual bool is_unbounded() const { return false; }
  /// Whether it acknowledges a deleted message without telling its client.
  virtual bool skips_deleted() const { return false; }
  /// Whether it could pass a message on now.
  virtual bool is_ready() const { return true; }
  /// Whether it has taken messages that it has not passed on yet.
  virtual bool has_queued() const { return false; }
  /// The unexpired ones, if it should get them even when another consumer acknowledges them first.
  virtual std::vector<message_id> queued_ids() const { return {}; }
  /// Discards those messages, and returns their ids. It must not call the window.
  virtual std::vector<message_id> give_back() { return {}; }
  /// The answer to find_end().
  virtual void on_end(const status&) {}
  virtual bool wants_progress() const { return false; }
  /// Unlike the other functions, it must not call the window.
  virtual void take_progress(const std::vector<std::string>&) {}
};
using consumer_ptr = std::shared_ptr<inbox_consumer>;

std::vector<message_id> ids_of(const std::deque<received_ptr>& messages);

/// A message may be deleted in the cluster, so a copy waits at most this long for a consumer.
inline constexpr std::uint64_t queue_age_ms_max = 30'000;

class inbox_consumers {
public:
  inbox_consumers(account_context& context, const inbox_readers& readers) : context_{context}, readers_{readers} {}

  void add(const consumer_ptr& consumer) { members_.try_emplace(consumer.get(), member{consumer}); }
  bool remove(const inbox_consumer* consumer);
  bool is_empty() const { return members_.empty(); }
  std::set<std::string> reader_names() const;
  /// Whether give() would pass it on.
  bool needs(const inbox_consumer& consumer, const received& message) const;
  /// Whether a consumer has it, and will soon acknowledge it or leave.
  bool holds(const message_id& id) const;

  /// A consumer gets the matching messages that it has not had.
  void give(const inbox_consumer* to, const std::vector<received_ptr>& messages);
  void give_to_all(const std::vector<received_ptr>& messages);
  bool wants_progress() const;
  bool skips_deleted() const;
  void give_progress(const std::vector<std::string>& events);
  /// The message may be given again.
  void forget(const inbox_consumer* of, const message_id& id);
  void forget(const std::string& reader, const message_id& id);
  void forget(const message_id& id, bool is_settled);
  void forget_all();

  enum class demand : std::uint8_t { none, more, pause };
  demand find_demand();
  /// Call it every few seconds.
  void limit_queue_age();
  /// Returns the consumers that were suspended and can continue.
  std::vector<consumer_ptr> resume_ready();

  void seek_end(const inbox_consumer* consumer);
  bool seeks_end() const;
  /// The step that starts now answers those that seek the end.
  void begin_search();
  void report_end(const status& how);

private:
  struct member {
    consumer_ptr consumer;
    std::set<message_id> given{};
    std::optional<deadline> full_since{};
    std::size_t bytes_while_full = 0;
    std::optional<wall_ms> behind_since{};    ///< no check since then has found that it has caught up
    std::optional<message_id> first_queued{}; ///< at that time
    std::set<message_id> withheld{}; ///< it gets these when the inbox is read again, unless they are acknowledged first
  };
  static void begin_lag(member& state, wall_ms now);
  static bool keeps_queue(const member& state);
  void report_missed() const;

  account_context& context_;
  const inbox_readers& readers_;
  std::map<const inbox_consumer*, member> members_;
  std::set<const inbox_consumer*> suspended_;
  std::map<const inbox_consumer*, bool> seeking_; // true: the last step has started after it has asked
};

} // namespace signet::gateway
