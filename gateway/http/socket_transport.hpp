#pragma once
// Blocking reads and writes on a non-blocking socket, with or without TLS.

#include "actors/bridge/stream.hpp"
#include "gateway/http/http_connection.hpp"

namespace signet::gateway {

class socket_transport final : public http_transport {
public:
  /// Every wait ends when the gateway stops. It does not own the socket.
  socket_transport(int socket, std::unique_ptr<stream> over) : socket_{socket}, stream_{std::move(over)} {}

  bool handshake();
  client_certificate certificate() const { return stream_->certificate(); }
  std::size_t read(std::span<std::uint8_t> into, std::chrono::milliseconds timeout) override;
  bool write(bytes_view data) override;
  bool has_ended() override;
  /// Discards input for a moment, because closing with unread input could destroy the response on its way.
  void finish();

private:
  /// Repeats `step` while it wants to wait.
  template <class Step>
  stream::moved complete(Step step, std::chrono::milliseconds timeout);

  const int socket_;
  const std::unique_ptr<stream> stream_;
  unsigned steps_without_wait_ = 0;
};

} // namespace signet::gateway
