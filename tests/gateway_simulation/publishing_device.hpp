#pragma once
// It resends each publish until that has an answer, as firmware does.

#include "tests/gateway_simulation/device.hpp"

#include <list>

namespace signet::gateway::simulation {

class publishing_device final : public device {
public:
  using device::device;
  void publish(message_record what, std::size_t padding);

private:
  struct pending {
    mqtt::publish packet;
    bool is_released = false;
  };
  void on_connected(bool is_present) override;
  void on_packet(const mqtt::packet& packet) override;
  void transmit(pending& what);
  void take_answer(mqtt::packet_id id, mqtt::reason_code code);
  std::list<pending>::iterator find(mqtt::packet_id id);

  std::list<pending> pending_;
};

} // namespace signet::gateway::simulation
