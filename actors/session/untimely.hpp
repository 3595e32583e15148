#pragma once
// Sessions that were opened in a time that has not come yet: a wrong clock has opened them, and was set right. They
// would outlive their proofs by as much as it was wrong, so they have ended. Looked for only when the time of the log
// has stepped back, and at a start.

#include "messages/entries/entries.hpp"
#include "storage/tables/tables.hpp"

#include <optional>
#include <vector>

namespace signet {

class untimely_sessions {
public:
  /// The next ones; most of the time nobody looks. Called every few seconds, for as long as the node runs.
  std::vector<session_closing> find(const storage::read_txn& txn, wall_ms now);

private:
  wall_ms log_time_{};
  std::optional<storage::session_row_key> next_ = storage::session_row_key{}; // nothing: all have been looked at
};

} // namespace signet
