#pragma once
// Sends the spans in the log to an OpenTelemetry collector. It follows the log with a cursor on a thread of its own, so
// a slow collector delays no turn and needs no queue. Only the leader exports. A new leader does not know how far its
// predecessor has come, so it repeats the last seconds; the ids of the spans stay the same.

#include "messages/ids.hpp"
#include "net/curl.hpp"
#include "storage/lmdb/environment.hpp"

#include <atomic>
#include <chrono>

namespace signet {

struct span_collector {
  std::string url;
  std::string headers_file; ///< a line NAME: VALUE for each; it is read for every request
  std::string ca_file;
};

class span_exporter {
public:
  span_exporter(const storage::environment& store, span_collector to, const std::atomic<bool>& stopping);
  /// Sends at most one batch, and returns the pause before the next call.
  std::chrono::microseconds poll(bool leads);

private:
  /// Skips the records that are older than this. Returns whether there were any.
  bool skip_older_than(std::chrono::milliseconds age);
  /// False: it should be sent again.
  bool send(const std::string& body);
  void warn(const std::string& reason);

  const storage::environment& store_;
  span_collector to_;
  const std::atomic<bool>& stopping_;
  net::curl_handle handle_ = net::make_curl_handle();
  log_index exported_{};
  bool has_led_ = false;
  std::chrono::seconds backoff_{}, retry_after_{};
  std::chrono::steady_clock::time_point next_warning_{};
};

} // namespace signet
