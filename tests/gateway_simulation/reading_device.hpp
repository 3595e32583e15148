#pragma once
// It answers a delivery when it has processed it, which may be on a later connection. Unprocessed deliveries are lost
// when it reboots.

#include "tests/gateway_simulation/device.hpp"

namespace signet::gateway::simulation {

class reading_device final : public device {
public:
  /// Processing takes up to `work_time`. Without one, the device is stuck and never answers.
  reading_device(surroundings& in, device_settings how, std::string filter, std::optional<milliseconds> work_time);
  void reboot();
  bool is_subscribed() const { return is_subscribed_; }
  /// Whether it must get a message on this topic, whatever other readers do.
  bool is_owed(const std::string& topic) const;

private:
  void on_connected(bool is_present) override;
  void on_packet(const mqtt::packet& packet) override;
  void take_publish(const mqtt::publish& packet);
  void process(const mqtt::publish& packet);
  void answer(const mqtt::publish& packet);
  void forget_work();

  const std::string filter_;
  const std::optional<milliseconds> work_time_;
  std::map<mqtt::packet_id, bytes> working_;
  std::vector<mqtt::publish> unanswered_; // processed while there was no connection
  std::set<mqtt::packet_id> unreleased_, in_flight_;
  std::set<std::string> processed_ids_;
  std::uint64_t boots_ = 0;
  deadline busy_until_{};
  bool is_subscribed_ = false;
};

} // namespace signet::gateway::simulation
