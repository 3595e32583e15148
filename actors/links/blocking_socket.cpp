#include "actors/links/blocking_socket.hpp"

#include <cerrno>
#include <cstring>
#include <memory>
#include <netdb.h>
#include <sys/socket.h>
#include <sys/time.h>

namespace signet {
namespace {

/// Returns a socket for the first address of the host at which `use` succeeds.
template <class Use>
result<descriptor> open_first_socket(const endpoint& at, int flags, Use use) {
  addrinfo hints{}, *found = nullptr;
  hints.ai_socktype = SOCK_STREAM;
  if (const int rc = ::getaddrinfo(at.host.c_str(), std::to_string(at.port).c_str(), &hints, &found); rc != 0)
    return fail(ec::io, ::gai_strerror(rc));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> freed{found, ::freeaddrinfo};
  int problem = 0;
  for (const auto* each = found; each != nullptr; each = each->ai_next) {
    descriptor socket{::socket(each->ai_family, SOCK_STREAM | SOCK_CLOEXEC | flags, 0)};
    if (socket && use(socket.get(), *each))
      return socket;
    problem = errno == EINPROGRESS ? ETIMEDOUT : errno;
  }
  return fail(ec::io, std::strerror(problem));
}

} // namespace

void set_socket_timeout(int socket, std::chrono::milliseconds timeout) {
  const timeval time{timeout.count() / 1'000, timeout.count() % 1'000 * 1'000};
  for (const int direction : {SO_RCVTIMEO, SO_SNDTIMEO}) // the latter also bounds connect()
    ::setsockopt(socket, SOL_SOCKET, direction, &time, sizeof time);
}

result<descriptor> connect_to(const endpoint& at, std::chrono::milliseconds timeout) {
  return open_first_socket(at, 0, [&](int socket, const addrinfo& address) {
    set_socket_timeout(socket, timeout);
    return ::connect(socket, address.ai_addr, address.ai_addrlen) == 0;
  });
}

result<descriptor> listen_at(const endpoint& at) {
  return open_first_socket(at, SOCK_NONBLOCK, [](int socket, const addrinfo& address) {
    const int on = 1;
    ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    return ::bind(socket, address.ai_addr, address.ai_addrlen) == 0 && ::listen(socket, SOMAXCONN) == 0;
  });
}

} // namespace signet
