#pragma once
// One seed: clients and faults for a while, then a quiet period, after which every message must have its outcome.

#include "tests/gateway_simulation/installation.hpp"
#include "tests/gateway_simulation/publishing_device.hpp"
#include "tests/gateway_simulation/reading_device.hpp"

#include <sstream>

namespace signet::gateway::simulation {

class scenario {
public:
  /// `log` receives the gateway's log.
  scenario(event_loop& loop, const std::ostringstream& log);
  /// The gateway closes its connections, so it ends before the devices.
  ~scenario() { world_.gateway.reset(); }
  /// Throws a finding.
  void run();

private:
  enum class fault : std::uint8_t {
    lost_connection,
    reboot,
    crash,
    failover,
    backup,
    cluster_restore,
    gateway_restore,
    wrong_clock,
    damaged_row,
    packet_limit,
    quota,
    full_disk,
    takeover,
    count
  };

  device_settings draw_settings(std::size_t account, const std::string& client_id);
  void add_reader(const device_settings& settings, const std::string& filter, bool is_stuck = false);
  void add_clients();
  void send(const std::string& topic, std::size_t count, std::size_t padding = 0, std::uint32_t ttl_s = 0);
  void send_something();
  void send_across_restore();
  void send_past_stuck_reader();
  void inject(fault what);
  void restart(const std::function<void()>& meanwhile = [] {});
  void kill_gateway();
  void start_gateway();
  void watch_lease();
  std::optional<std::string> find_unfinished() const;
  void wait_until_finished();
  void check_outcomes() const;

  event_loop& loop_;
  const std::ostringstream& log_;
  const bool is_replicated_ = loop_.one_in(2);
  std::string holder_; // the name of the running process
  ledger records_;
  model_cluster cluster_{loop_, records_};
  installation home_{cluster_};
  surroundings world_{loop_, records_};
  model_cluster::replicated_state backup_ = cluster_.state;
  std::deque<publishing_device> publishers_;
  std::deque<reading_device> readers_; // the first subscribes within the account `source`, the second across accounts
};

} // namespace signet::gateway::simulation
