#pragma once
// The rows that turns have changed and that are not durable yet. A read sees them in place of those in the store.

#include "actors/bots/records/journal.hpp"

#include <map>
#include <mutex>
#include <unordered_map>

namespace signet {

/// One thread changes it. It refers to the rows of a turn, which must stay in place until they are removed here.
class unwritten_rows {
public:
  /// In the order in which the turns have ended.
  void add(const bot_turn& turn);
  /// The store has this turn now.
  void remove(const bot_turn& turn);
  void remove_all_of(const permalink& user);
  void clear();

  /// As a row_scan, with `stored` as the conversation's rows in the store. For the thread that changes this object.
  void scan(const permalink& user, const std::string& from, const row_scan& stored,
            const std::function<bool(bot_row_change)>& visit) const;
  /// For other threads. `stored` must begin its transaction when it is called, or it may lack a row that was removed.
  void scan_concurrently(const permalink& user, const std::string& from, const row_scan& stored,
                         const std::function<bool(bot_row_change)>& visit) const;

private:
  mutable std::mutex mutex_;
  std::unordered_map<permalink, std::map<std::string_view, const bot_row_change*>, id_hash> rows_;
};

} // namespace signet
