#pragma once
// RATION: how much of an inbox is on its way to a client that has asked for a pulse. About what its link carries in two
// seconds, so that receipts and answers do not wait for minutes behind it.

#include "messages/mqtt/packets.hpp"
#include "messages/seams.hpp"

#include <vector>

namespace signet {

class delivery_ration {
public:
  /// Of the next publish; 0: wait for a PUBACK.
  std::size_t room() const { return under_way_ < window_ ? window_ / 2 : 0; }

  void sent(mqtt::packet_id id, std::size_t size_bytes, steady_ms now) {
    under_way_ += size_bytes;
    publishes_.push_back({id, size_bytes, now});
  }

  void acknowledged(mqtt::packet_id id, steady_ms now) {
    const auto found = std::ranges::find(publishes_, id, &publish::id);
    if (found == publishes_.end())
      return;
    if (found->at + slow_ms < now)
      window_ = std::max(window_ / 2, window_min);
    else if (now < found->at + quick_ms && under_way_ >= window_ / 2)
      window_ = std::min(window_ + 2 * found->size_bytes, window_max);
    under_way_ -= found->size_bytes;
    publishes_.erase(found);
  }

private:
  static constexpr std::size_t window_min = 8 << 10, window_max = 4 << 20;
  static constexpr std::uint64_t quick_ms = 1'000, slow_ms = 3'000;
  struct publish {
    mqtt::packet_id id;
    std::size_t size_bytes;
    steady_ms at;
  };
  std::vector<publish> publishes_;
  std::size_t window_ = window_min, under_way_ = 0;
};

} // namespace signet
