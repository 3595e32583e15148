#include "actors/bots/row_server.hpp"

#include <array>
#include <cerrno>
#include <sys/socket.h>

namespace signet {
namespace {

/// Enough for two keys in which every byte is escaped.
constexpr std::size_t row_request_bytes_max = 8'192;

} // namespace

descriptor row_server::open() {
  *this = {};
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return descriptor{};
  socket_ = descriptor{ends[0]};
  return descriptor{ends[1]};
}

pollfd row_server::awaited() const {
  return {socket_.get(), static_cast<short>(unsent_.empty() ? POLLIN : POLLOUT), 0};
}

void row_server::serve(const std::function<std::string(std::string_view)>& answer) {
  if (unsent_.empty())
    receive(answer);
  if (!socket_ || unsent_.empty())
    return;
  const auto sent = ::send(socket_.get(), unsent_.data(), unsent_.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (sent >= 0)
    unsent_.erase(0, static_cast<std::size_t>(sent));
  else if (errno != EAGAIN && errno != EINTR)
    socket_.close();
}

void row_server::receive(const std::function<std::string(std::string_view)>& answer) {
  std::array<char, 1'024> buffer{};
  const auto size = ::recv(socket_.get(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (size < 0 && (errno == EAGAIN || errno == EINTR))
    return;
  const auto take = [&](std::string_view line) { unsent_.append(answer(line)).push_back('\n'); };
  if (size <= 0 || !requests_.add({buffer.data(), static_cast<std::size_t>(size)}, row_request_bytes_max, take))
    socket_.close();
}

} // namespace signet
