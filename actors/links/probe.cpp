#include "actors/links/probe.hpp"

#include "messages/util/descriptor.hpp"

#include <cerrno>
#include <cstring>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <sys/time.h>

namespace signet {
namespace {

void set_patience(int socket, std::chrono::milliseconds patience) {
  const timeval time{patience.count() / 1'000, patience.count() % 1'000 * 1'000};
  for (const int direction : {SO_RCVTIMEO, SO_SNDTIMEO})  // the latter also bounds connect()
    ::setsockopt(socket, SOL_SOCKET, direction, &time, sizeof time);
}

result<descriptor> connect_to(const endpoint& at, std::chrono::milliseconds patience) {
  addrinfo hints{}, *found = nullptr;
  hints.ai_socktype = SOCK_STREAM;
  if (const int rc = ::getaddrinfo(at.host.c_str(), std::to_string(at.port).c_str(), &hints, &found); rc != 0)
    return fail(ec::io, ::gai_strerror(rc));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> freed{found, ::freeaddrinfo};
  int problem = 0;
  for (const auto* each = found; each != nullptr; each = each->ai_next) {
    descriptor socket{::socket(each->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    set_patience(socket.get(), patience);
    if (socket && ::connect(socket.get(), each->ai_addr, each->ai_addrlen) == 0)
      return socket;
    problem = errno == EINPROGRESS ? ETIMEDOUT : errno;
  }
  return fail(ec::io, std::strerror(problem));
}

} // namespace

link_probe probe_link(const endpoint& at, const link_tls& self, std::chrono::milliseconds patience) {
  link_probe out;
  const auto socket = connect_to(at, patience);
  if (!socket) {
    out.problem = socket.error().context;
    return out;
  }
  const link_key_judge look = [&](const public_key& key) {
    out.key = key;
    return true;
  };
  const std::unique_ptr<SSL, void (*)(SSL*)> tls{SSL_new(self.native()), SSL_free};
  if (!tls || SSL_set_fd(tls.get(), socket->get()) != 1) {
    out.problem = "no memory for TLS";
    return out;
  }
  bind_key_judge(tls.get(), look);
  ERR_clear_error();
  // Whoever is refused hears it where the other side would have spoken next; who is welcome hears nothing, and goes.
  bool good = SSL_connect(tls.get()) == 1;
  if (good) {
    set_patience(socket->get(), patience / 4);
    char first = 0;
    good = SSL_peek(tls.get(), &first, 1) > 0 || ERR_peek_error() == 0;
  }
  if (!good) {
    const auto number = ERR_peek_last_error();
    out.refused = out.key && is_tls_alert(number);
    out.problem = number != 0 ? tls_problem(number) : "its TLS handshake is not that of a Signet node";
  }
  ERR_clear_error();
  return out;
}

} // namespace signet
