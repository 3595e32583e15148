#pragma once
// The packets for one connection. None leaves before the account's earlier changes are durable, so a crash never takes
// back what a client has been told.

#include "gateway/broker/mqtt_peer.hpp"
#include "gateway/core/context.hpp"

#include <list>

namespace signet::gateway {

class held_output {
public:
  held_output(const account_context& context, mqtt_peer& peer) : context_{context}, peer_{peer} {}

  void add(mqtt::packet packet);
  /// It is returned once the answers to its packets have left.
  void hold(credit_ptr credit) { open_group().credits.push_back(std::move(credit)); }
  void add_close() { open_group().closes = true; }

  /// Call it directly after a commit. Returns whether everything has left.
  bool write();
  /// What waits for the disk or the socket.
  std::size_t size_bytes() const { return payload_bytes_ + peer_.link->queued(); }

private:
  struct group {
    std::optional<std::uint64_t> commit;
    std::vector<mqtt::packet> packets;
    std::vector<credit_ptr> credits;
    std::size_t payload_bytes = 0;
    bool closes = false;
  };
  group& open_group() { return groups_.empty() || groups_.back().commit ? groups_.emplace_back() : groups_.back(); }
  void write_group(const group& next);

  const account_context& context_;
  mqtt_peer& peer_;
  std::list<group> groups_;
  std::size_t payload_bytes_ = 0;
};

} // namespace signet::gateway
