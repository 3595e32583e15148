#include "actors/gateway/http/socket_transport.hpp"

#include <array>
#include <poll.h>

namespace signet::gateway {

template <class Step>
stream::moved socket_transport::complete(Step step, std::chrono::milliseconds timeout) {
  for (const auto until = std::chrono::steady_clock::now() + timeout;;) {
    const stream::moved done = step();
    if (done.what != stream::event::want_read && done.what != stream::event::want_write)
      return done;
    const short events = done.what == stream::event::want_read ? POLLIN : POLLOUT;
    std::array<pollfd, 2> waited{{{socket_, events, 0}, {stop_, POLLIN, 0}}};
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - std::chrono::steady_clock::now());
    if (left.count() <= 0 || ::poll(waited.data(), waited.size(), static_cast<int>(left.count())) == 0 ||
        waited[1].revents != 0)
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
  std::array<pollfd, 2> watched{{{socket_, POLLRDHUP, 0}, {stop_, POLLIN, 0}}};
  return ::poll(watched.data(), watched.size(), 0) > 0;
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
