#include "actors/links/probe.hpp"

#include "actors/links/blocking_socket.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>

namespace signet {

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
    set_socket_timeout(socket->get(), patience / 4);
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
