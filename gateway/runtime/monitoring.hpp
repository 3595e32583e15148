#pragma once
// The gateway's metrics and log. Any thread may use them.

#include "messages/errors.hpp"

#include <atomic>

namespace signet::gateway {

using metric = std::atomic<std::int64_t>;

struct metrics {
  metric messages_sent{0}, messages_repeated{0}, messages_refused{0}, messages_ignored{0}, messages_dropped{0};
  metric messages_acknowledged{0}, deliveries_too_large{0}, messages_unreadable{0};
  metric login_failures{0}, webhook_failures{0}, account_restarts{0};
  metric messages_set_aside{0}, sessions_overflowed{0}, duplicates_detected{0};
  metric readers_expired{0}, messages_unwanted{0}, messages_shared{0};
  // Gauges.
  metric accounts_missing{0}, session_queue_bytes{0}, idle_senders{0}, backup_overdue_s{0};
  metric descriptors_reserved{0}, nodes_known{0}, nodes_usable{0}, topic_bytes{0}, accounts_connected{0};
  metric accounts{0}, accounts_stalled{0}, messages_queued{0}, messages_unacknowledged{0}, acknowledgements_queued{0};
};

/// One object's contribution to a gauge. It is subtracted when the object is destroyed.
class gauge_share {
public:
  explicit gauge_share(metric& total) : total_{total} {}
  gauge_share(const gauge_share&) = delete;
  ~gauge_share() { set(0); }
  void set(std::size_t count) {
    if (const auto now = static_cast<std::int64_t>(count); now != share_)
      total_ += now - std::exchange(share_, now);
  }
  std::size_t get() const { return static_cast<std::size_t>(share_); }

private:
  metric& total_;
  std::int64_t share_ = 0;
};

/// A field of a log line for text from outside: in quotes, escaped, and shortened.
std::string log_field(std::string_view name, std::string_view text);
/// What an error says beyond the general sentence of its code.
std::string reason_of(const error& problem);
/// Logs "event subject details" as a warning, but for each event and subject only once in 10 s, with a count.
void log_warning(std::string_view event, const std::string& subject, const std::string& details = {});
/// The same for an event that a whole fleet can have at once. After 200 lines in 10 s, all subjects share one count.
void log_frequent(std::string_view event, const std::string& subject, const std::string& details,
                  bool is_warning = true);

} // namespace signet::gateway
