#include "actors/session/untimely.hpp"

#include "messages/envelope/token.hpp"
#include "storage/apply/apply.hpp"

namespace signet {
namespace {
/// In one transaction, which must be short.
constexpr std::size_t rows_at_once = 10'000, found_at_once = 256;
} // namespace

std::vector<session_closing> untimely_sessions::find(const storage::read_txn& txn, wall_ms now) {
  const auto latest = value(now) + token_skew_ms; // clocks of nodes differ a little
  const auto log_time = storage::read_applied(txn).last_time;
  if (value(log_time) + token_skew_ms < value(log_time_))
    next_ = storage::session_row_key{};
  log_time_ = log_time;
  std::vector<session_closing> out;
  if (!next_ || value(log_time) > latest) // the log itself is ahead: it will say when it has found back
    return out;
  std::size_t rows = 0;
  bool more = false;
  storage::scan<storage::table::sessions>(
      txn, storage::encode_key(*next_), [&](storage::session_row_key key, const storage::session_row& row) {
        more = rows++ == rows_at_once || out.size() == found_at_once;
        if (more)
          next_ = std::move(key);
        else if (value(row.opened) > latest)
          out.push_back({{key.identity, row.device, std::move(key.client_id)}, row.epoch, "expired"});
        return !more;
      });
  if (!more)
    next_.reset();
  return out;
}

} // namespace signet
