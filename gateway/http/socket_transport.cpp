#include "gateway/http/socket_transport.hpp"

#include "clients/cpp/runtime.hpp"

#include <poll.h>

namespace signet::gateway {

template <class Step>
stream::moved socket_transport::complete(Step step, std::chrono::milliseconds timeout) {
  // A fast client must not keep the other connections of this thread waiting.
  if (++steps_without_wait_ % 64 == 0)
    client_core::pause_for(std::chrono::milliseconds{1});
  for (const auto until = std::chrono::steady_clock::now() + timeout;;) {
    const stream::moved done = step();
    if (done.what != stream::event::want_read && done.what != stream::event::want_write)
      return done;
    const short events = done.what == stream::event::want_read ? POLLIN : POLLOUT;
    steps_without_wait_ = 0;
    if (!client_core::runtime::current().wait(socket_, events, until))
      return {};
  }
}

bool socket_transport::handshake() {
  return complete([&] { return stream_->handshake(); }, std::chrono::seconds{10}).what == stream::event::done;
}

std::size_t socket_transport::read(std::span<std::uint8_t> into, std::chrono::milliseconds timeout) {
  return complete([&] { return stream_->read(into); }, timeout).count;
}

bool socket_transport::write(bytes_view data) {
  while (!data.empty()) {
    const auto done = complete([&] { return stream_->write(data); }, std::chrono::seconds{60});
    if (done.what != stream::event::done)
      return false;
    data = data.subspan(done.count);
  }
  return true;
}

bool socket_transport::has_ended() {
  pollfd watched{socket_, POLLRDHUP, 0};
  return client_core::runtime::current().is_interrupted() || ::poll(&watched, 1, 0) > 0;
}

void socket_transport::finish() {
  stream_->shut_down();
  const auto plain = make_plain_stream(socket_);
  std::vector<std::uint8_t> discarded(64 << 10);
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{2};
  while (std::chrono::steady_clock::now() < until &&
         complete([&] { return plain->read(discarded); }, std::chrono::seconds{1}).count > 0)
    ;
}

} // namespace signet::gateway
