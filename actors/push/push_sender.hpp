#pragma once
// On the leader, wakes the devices that have not acknowledged a message in time, and deletes ended subscriptions.
// It follows the log on a thread of its own. What it has sent is kept only in memory, so a new leader starts from the
// cursors and may repeat one push for each device.

#include "actors/push/push_requests.hpp"
#include "storage/views/read.hpp"

namespace signet {

struct push_sender_services {
  const storage::environment& store;
  push_service& push;
  const clock_source& clock;
  std::function<bool()> leads;
  std::function<void(bytes entry)> propose;
};

class push_sender {
public:
  explicit push_sender(push_sender_services services) : with_{std::move(services)}, requests_{with_.push} {}
  /// Returns the pause before the next call.
  std::chrono::microseconds poll();

private:
  using steady = std::chrono::steady_clock;
  using device_id = std::pair<permalink, public_key>;
  struct device_state {
    log_index subscription{};
    inbox_position covered{};   ///< no message up to here needs another push
    inbox_position examining{}; ///< the end of the inbox when the check was scheduled
    std::chrono::seconds backoff{};
    std::optional<steady::time_point> due{}; ///< its key in `checks_`
    bool is_sending = false;
  };

  bool update_leadership();
  void sweep(const storage::read_txn& txn);
  bool follow_log(const storage::read_txn& txn);
  void schedule(const storage::read_txn& txn, const device_id& device);
  void check_after(std::chrono::milliseconds pause, const device_id& device);
  void check(const storage::read_txn& txn, const device_id& device, log_index oldest);
  void finish(const device_id& device, const push_answer& answer);
  void unsubscribe(const device_id& device, log_index subscription) const;
  void report(const char* result, const std::string& reason);

  push_sender_services with_;
  push_requests requests_;
  std::map<device_id, device_state> devices_;
  std::set<std::pair<steady::time_point, device_id>> checks_;
  log_index followed_{};
  bool leads_ = false;
  steady::time_point next_leadership_check_{}, next_sweep_{}, next_warning_{};
};

} // namespace signet
