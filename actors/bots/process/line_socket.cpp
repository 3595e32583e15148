#include "actors/bots/process/line_socket.hpp"

#include <array>
#include <cerrno>
#include <sys/socket.h>

namespace signet {

descriptor line_socket::open() {
  *this = line_socket{line_bytes_max_};
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return descriptor{};
  socket_ = descriptor{ends[0]};
  return descriptor{ends[1]};
}

pollfd line_socket::awaited() const {
  return {socket_.get(), static_cast<short>(unsent_.empty() ? POLLIN : POLLOUT), 0};
}

void line_socket::send(std::string_view line) {
  unsent_.append(line).push_back('\n');
  flush();
}

void line_socket::flush() {
  if (!socket_ || unsent_.empty())
    return;
  const auto sent = ::send(socket_.get(), unsent_.data(), unsent_.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (sent >= 0)
    unsent_.erase(0, static_cast<std::size_t>(sent));
  else if (errno != EAGAIN && errno != EINTR)
    socket_.close();
}

void line_socket::serve(const std::function<void(std::string_view)>& take) {
  if (!unsent_.empty())
    return flush();
  std::array<char, 8'192> buffer{};
  const auto size = ::recv(socket_.get(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (size < 0 && (errno == EAGAIN || errno == EINTR))
    return;
  if (size <= 0 || !requests_.add({buffer.data(), static_cast<std::size_t>(size)}, line_bytes_max_, take))
    socket_.close();
}

} // namespace signet
