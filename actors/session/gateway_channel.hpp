#pragma once
// One account's connection within the session of a gateway. To its own session, it is a link like any other.

#include "actors/bridge/link.hpp"
#include "messages/entries/gateway_update.hpp"
#include "messages/mqtt/codec.hpp"

#include <caf/actor.hpp>
#include <caf/actor_addr.hpp>

#include <atomic>
#include <deque>
#include <mutex>

namespace signet {

/// The frames on their way to a gateway. Thread-safe.
class gateway_output {
public:
  /// `on_congestion` is called when frames must wait. flush() must then be called again soon.
  gateway_output(client_link_ptr to, std::size_t packet_bytes, std::function<void()> on_congestion)
      : link{std::move(to)}, packet_bytes_{packet_bytes}, on_congestion_{std::move(on_congestion)} {}

  void add_frame(bytes_view frame);
  void add_data(std::uint32_t channel, bytes_view data);
  void flush(bool is_last);
  /// For the call that follows on_congestion.
  void retry();

  const client_link_ptr link;
  std::atomic<gateway_fence> fence{};

private:
  bytes& payload_for(std::size_t size);

  const std::size_t packet_bytes_;
  const std::function<void()> on_congestion_;
  std::mutex mutex_;
  std::deque<mqtt::packet> waiting_;
  bool is_congested_ = false;
};

class gateway_channel final : public client_link {
public:
  gateway_channel(std::shared_ptr<gateway_output> output, std::uint32_t number, std::size_t queued_bytes_max);

  bool offer(const mqtt::packet& packet) override;
  bool gather(const mqtt::packet& packet) override;
  void send_gathered(bool is_last) override { output_->flush(is_last); }
  bool is_closed() const override { return is_closed_; }
  std::size_t queued() const override { return unread_bytes_; }
  void done(std::size_t credit) override { unhandled_bytes_ -= credit; }
  void allow(link_state state, std::size_t packet_bytes_max) override;
  void limit_output(std::size_t) override {} // sessions keep to it themselves
  void close() override;

  channel_kind channel() const override { return output_->link->channel(); }
  bytes exporter() const override { return output_->link->exporter(); }
  std::string source() const override { return output_->link->source(); }
  bool loopback() const override { return output_->link->loopback(); }
  bool ends_here() const override { return output_->link->ends_here(); }

  gateway_fence fence() const { return output_->fence; }

  // Only the session of the gateway calls these.
  /// Passes the complete packets to `session`. False: the input is malformed or beyond the limits.
  bool take(bytes_view data);
  void take_credit(std::size_t count) { unread_bytes_ -= std::min<std::size_t>(count, unread_bytes_); }

  caf::actor_addr session, gateway;
  public_key gateway_key;

private:
  const std::shared_ptr<gateway_output> output_;
  const std::uint32_t number_;
  const std::size_t queued_bytes_max_;
  mqtt::decoder decoder_;
  std::uint64_t decoded_bytes_ = 0;
  std::atomic<std::size_t> unread_bytes_{0}, unhandled_bytes_{0}, packet_bytes_max_;
  std::atomic<bool> is_closed_{false};
};

} // namespace signet
