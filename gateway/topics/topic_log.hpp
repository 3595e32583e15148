#pragma once
// The publishes that accounts share with each other, each stored once. Deliveries refer to them by position.
//
//   topics   publisher ‖ position u64 → messages of one commit from that position on, as in local_message.hpp and
//              packed_row.hpp
//            publisher ‖ position u64 ‖ 1 → nothing; the only message of that row is the retained one of its topic
//            subscriber → the position up to which it has queued the messages for its sessions
//
// A position grows with the wall clock, so it also says when its message was published.

#include "gateway/accounts/settings.hpp"
#include "gateway/runtime/monitoring.hpp"
#include "gateway/store/store.hpp"
#include "gateway/topics/topic_values.hpp"

namespace signet::gateway {

/// An account as the publisher of shared messages. Thread-safe.
struct topic_source {
  explicit topic_source(const account_id& of) : id{of} {}
  /// Whether it still does.
  bool shares(std::string_view topic) const;

  const account_id id;
  std::atomic<account_config_ptr> config; ///< null: its settings are not known, and its messages stay shared
  std::atomic<std::size_t> retained_bytes{0};
};
using topic_source_ptr = std::shared_ptr<topic_source>;

/// Whether a message that is not retained has been kept for the longest time.
bool is_outdated(std::uint64_t position, wall_ms now);

/// One thread at a time. Its functions append the changes for the store to `rows`.
class topic_log {
public:
  explicit topic_log(metric& stored_bytes) : stored_bytes_{stored_bytes} {}

  /// Returns the accounts that have stored a position.
  std::vector<account_id> load(const storage::read_txn& txn,
                               const std::function<topic_source_ptr(const account_id&)>& find_source,
                               std::vector<row_change>& rows);

  /// Gives it the next position, and retains it if it asks for that. It may share the last of `rows`.
  local_message_ptr append(local_message message, wall_ms now, std::vector<row_change>& rows);
  std::uint64_t last_position() const { return last_position_; }
  /// Null: it has been erased.
  local_message_ptr find(std::uint64_t position) const;
  const std::map<std::uint64_t, local_message_ptr>& messages() const { return by_position_; }
  const topic_values& retained() const { return retained_; }

  void end_retained(const std::function<bool(const local_message&)>& selects, std::vector<row_change>& rows);
  /// Erases the messages to which nothing else in memory refers. Those up to `pinned` must also be outdated.
  void erase_unused(std::uint64_t pinned, wall_ms now, std::vector<row_change>& rows);
  void erase_source(const topic_source& which, std::vector<row_change>& rows);

private:
  const local_message_ptr& add(local_message message);
  void retain(const local_message_ptr& message, std::vector<row_change>& rows);
  void erase_where(const std::function<bool(const local_message_ptr&)>& selects, std::vector<row_change>& rows);

  std::map<std::uint64_t, local_message_ptr> by_position_;
  topic_values retained_;
  std::uint64_t last_position_ = 0;
  gauge_share stored_bytes_;
};

} // namespace signet::gateway
