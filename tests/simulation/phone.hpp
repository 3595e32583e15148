#pragma once
// PHONE: a person with one device and an MQTT client. It attaches to any node with a fresh token, goes elsewhere when
// nothing is answered, sends what was not acknowledged again with the identical bytes and in the same order, reads its
// inbox and acknowledges what it has read.
//
// It keeps what it was told: a message that got its PUBACK stands; positions of its inbox come without gaps, and each
// holds the same message whenever and wherever it is shown.

#include "tests/simulation/world.hpp"

#include "messages/mqtt/packets.hpp"

#include <deque>

namespace signet::simulation {

class phone {
public:
  phone(world& in, std::size_t number) : world_{in}, number_{number}, chance_{in.seed(), 61, number} {}
  void start();

  // from the node it is attached to
  void hear(std::uint64_t connection, const mqtt::packet& packet);
  void hung_up(std::uint64_t connection);

  /// Everything it wrote is acknowledged, and it has read all of its inbox, as that store shows it.
  bool content(const storage::environment& store) const;
  /// Throws finding unless what it was told is so.
  void check(const storage::environment& store) const;

private:
  struct sent {
    bytes raw;
    lane_id lane;
    std::vector<std::pair<lane_number, link>> messages;
    log_index floor{};      ///< acknowledged to anybody before it was sent
    mqtt::packet_id id = 0; ///< on this connection; 0: not sent on it
  };
  void publish_identities(std::size_t from);
  void connect();
  void connect_after(micros pause);
  void watch(std::uint64_t connection);
  void leave(micros pause);
  void say(mqtt::packet packet);
  void write();
  void send(sent& what);
  bool is_pruned_since(const sent& what) const;
  void take(const mqtt::connack& packet);
  void take(const mqtt::publish& packet);
  void take(const mqtt::puback& packet);
  void take(const mqtt::disconnect& packet);
  void take(const mqtt::suback&) { subscribed_ = true; }
  template <class Other>
  void take(const Other&) {}
  void read_inbox(const mqtt::publish& packet);

  world& world_;
  std::size_t number_;
  chance chance_;
  std::uint64_t connection_ = 0, tokens_ = 0, tries_ = 0;
  micros heard_ = 0; ///< something of that connection
  std::size_t node_ = 0;
  bool attached_ = false, answered_ = false, subscribed_ = false;
  mqtt::packet_id last_id_ = 0;
  std::map<permalink, lane_tail> tails_;
  std::deque<sent> out_;                   ///< not acknowledged, oldest first
  std::deque<mqtt::packet_id> unanswered_; ///< publishes of this connection
  std::vector<std::pair<lane_id, std::pair<lane_number, link>>> accepted_;
  std::vector<link> inbox_; ///< what each position holds, from 1 on
};

} // namespace signet::simulation
