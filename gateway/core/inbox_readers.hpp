#pragma once
// The durable readers of an inbox, and what each has acknowledged.
//
// A message is owed to every durable reader whose filters match it, and is settled once all of them have acknowledged
// it. A new reader starts with the messages that nobody has acknowledged. The clients with clean sessions form one
// reader, to which a message is owed only until anybody acknowledges it.
//
//   readers   account ‖ 0 u64 → floor u64 ‖ the history of the cluster to which the positions refer
//             account ‖ set u64 → last active u64 ‖ name, sized ‖ filters, each sized
//
// The pages of set 0 hold the settled positions, and everything below the floor is settled too.

#include "gateway/core/position_set.hpp"

namespace signet::gateway {

inline const std::string http_reader = "http", webhook_reader = "webhook", clean_reader = "clean sessions";
/// Only this reader gets the messages of this type, whatever the filters of the others are.
inline const std::string bot_publish_reader = "bot publishes", bot_publish_type = "signet.publish";
/// Stands for all readers of an account.
inline const std::string every_reader;
/// A shared subscription is named by its filter.
inline std::string session_reader(const std::string& client_id) { return "session " + client_id; }

/// What decides who wants a message.
struct inbox_item {
  std::uint64_t position = 0;
  std::string topic{};
  bool may_become_readable = false; ///< so its topic is not known yet
  bool is_bot_publish = false;
  std::set<std::string> declined_by{};
  std::string awaited{}; ///< the reader to which it was last found to be owed
};

class inbox_readers {
public:
  explicit inbox_readers(account_context& context);

  /// Creates the reader, or replaces its filters. Without any, it is removed.
  void follow(const std::string& name, std::vector<std::string> filters);
  /// Adds filters, which outlast the subscriptions that they come from.
  void follow_too(const std::string& name, const std::vector<std::string>& filters);
  bool has(const std::string& name) const { return readers_.contains(name); }
  /// Removes the readers that have been idle for a week while another one was active. `is_connected` tells which are
  /// active now.
  void expire(const std::function<bool(const std::string&)>& is_connected);
  /// Reports that a reader is about to be removed although messages may be owed to it.
  void report_expiry(const std::string& name) const;
  void note_active(const std::string& name);
  /// Whether a message may have ceased to be owed since the last call.
  bool take_change() { return std::exchange(has_shrunk_, false); }

  bool is_settled(std::uint64_t position) const { return position < floor_ || settled_.contains(position); }
  /// Whether an unsettled message may have been acknowledged by some reader.
  bool has_taken() const { return readers_.at(clean_reader).done.reaches(floor_); }
  bool has_done(const std::string& name, std::uint64_t position) const;
  void note_done(const std::string& name, std::uint64_t position);
  void note_settled(std::uint64_t position);
  void raise_floor(std::uint64_t floor);

  enum class demand : std::uint8_t { owed, finished, unwanted };
  demand find_demand(inbox_item& item) const;

  /// The window forgets this unsettled message until it reads it again.
  void note_set_aside(const inbox_item& item);
  /// The first such position that the reader may need. UINT64_MAX: none.
  std::uint64_t first_set_aside(const std::string& name) const;
  /// The inbox is read again from this position on.
  void note_rewind(std::uint64_t from);

  /// Positions count only within one history, which a restore of the cluster ends. Returns whether this is another one.
  bool take_history(const std::string& history);

  /// The changes since the last call.
  std::vector<row_change> save();

private:
  struct reader {
    std::uint64_t set = 0;
    std::vector<std::string> filters{};
    position_set done{};
    wall_ms last_active{}, saved_active{};
    std::uint64_t first_set_aside = UINT64_MAX;
    bool has_changed = true; // its own row
  };
  using reader_map = std::map<std::string, reader>;

  void load(const storage::row& row, std::map<std::uint64_t, position_set*>& sets);
  reader& find_or_add(const std::string& name);
  void remove(reader_map::iterator which);
  bool is_owed(const reader_map::value_type& to, const inbox_item& item) const;
  bytes key_of(std::uint64_t set) const { return context_.key(big_endian(set)); }
  void save(const std::string& name, reader& which, std::vector<row_change>& into);

  account_context& context_;
  reader_map readers_;
  position_set settled_;
  std::uint64_t floor_ = 1, first_set_aside_ = UINT64_MAX;
  std::string history_;
  std::set<std::string> changed_;
  std::vector<row_change> erasures_;
  bool has_shrunk_ = false, has_changed_ = false;
};

} // namespace signet::gateway
