#include "gateway/http/http_server.hpp"

#include "actors/bridge/proxied.hpp"
#include "actors/supervision/guard.hpp"
#include "gateway/http/socket_transport.hpp"
#include "gateway/runtime/monitoring.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>

namespace signet::gateway {
namespace {

using tcp_endpoint = boost::asio::ip::tcp::endpoint;

constexpr door_limits http_limits{.connections_max = 12'288,
                                  .strangers_max = 1'024,
                                  .strangers_per_address_max = 128,
                                  .strangers_loopback_max = 1'024};

void enable_option(int socket, int level, int option) {
  const int on = 1;
  ::setsockopt(socket, level, option, &on, sizeof on);
}

} // namespace

http_server::http_server(handler answer)
    : answer_{std::move(answer)}, stop_{::eventfd(0, EFD_CLOEXEC)}, entrance_{http_limits},
      threads_{std::clamp(std::thread::hardware_concurrency(), 2U, 8U), http_limits.connections_max} {}

void http_server::stop() {
  ::eventfd_write(stop_.get(), 1);
  if (acceptor_.joinable())
    acceptor_.join();
  threads_.stop();
}

result<std::uint16_t> http_server::listen(const endpoint& at, bool uses_tls, const std::string& setting) {
  tcp_endpoint where{boost::asio::ip::make_address(at.host), at.port};
  descriptor socket{::socket(where.protocol().family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  enable_option(socket.get(), SOL_SOCKET, SO_REUSEADDR);
  auto size = static_cast<socklen_t>(where.size());
  if (::bind(socket.get(), where.data(), size) != 0 || ::listen(socket.get(), SOMAXCONN) != 0 ||
      ::getsockname(socket.get(), where.data(), &size) != 0)
    return fail(ec::io, "cannot listen on " + at.host + ":" + std::to_string(at.port) + " (" +
                            std::generic_category().message(errno) + "); set " + setting +
                            " to another port or address");
  listeners_.push_back({std::move(socket), uses_tls});
  return where.port();
}

void http_server::start() {
  acceptor_ = std::jthread{[this] { accept_connections(); }};
}

void http_server::accept_connections() {
  std::vector<pollfd> waited;
  for (const auto& each : listeners_)
    waited.push_back({each.socket.get(), POLLIN, 0});
  waited.push_back({stop_.get(), POLLIN, 0});
  while (::poll(waited.data(), waited.size(), -1) < 0 || waited.back().revents == 0)
    for (std::size_t i = 0; i < listeners_.size(); ++i)
      if (waited[i].revents != 0)
        accept_one(listeners_[i]);
}

void http_server::accept_one(const listener& at) {
  tcp_endpoint peer;
  auto size = static_cast<socklen_t>(peer.capacity());
  const auto socket =
      std::make_shared<descriptor>(::accept4(at.socket.get(), peer.data(), &size, SOCK_NONBLOCK | SOCK_CLOEXEC));
  if (!*socket && (errno == EMFILE || errno == ENFILE)) {
    log_warning("connection_refused", " reason=descriptors", log_field("next", "raise LimitNOFILE or ulimit -n"));
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
  }
  if (!*socket)
    return;
  const auto from = proxied::plain(peer.address());
  if (entrance_.enter(from) != door::answer::welcome)
    return log_warning("connection_refused", " reason=http_connections", " from=" + from.to_string());
  enable_option(socket->get(), IPPROTO_TCP, TCP_NODELAY);
  threads_.run([this, socket, uses_tls = at.uses_tls, from] { serve(socket->get(), uses_tls, from); });
}

result<descriptor> http_server::adopt(const std::string& address, const client_certificate& shown) {
  boost::system::error_code invalid;
  const auto from = boost::asio::ip::make_address(address, invalid);
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return fail_with_errno("cannot accept a forwarded connection", errno);
  descriptor theirs{ends[0]};
  const auto socket = std::make_shared<descriptor>(ends[1]);
  if (invalid || entrance_.enter(from) != door::answer::welcome)
    return fail(ec::overloaded, "there are too many HTTP connections");
  threads_.run([this, socket, from, shown] { serve(socket->get(), false, from, shown); });
  return theirs;
}

void http_server::serve(int socket, bool uses_tls, const boost::asio::ip::address& from,
                        const client_certificate& forwarded) {
  bool has_logged_in = false;
  client peer{from.to_string(), [&] {
                if (!std::exchange(has_logged_in, true))
                  entrance_.attached(from);
              }};
  try {
    const auto certificate = certificate_.load();
    auto over = uses_tls ? make_tls_stream(socket, *certificate) : make_plain_stream(socket);
    if (!over)
      throw std::bad_alloc{};
    socket_transport transport{socket, std::move(over)};
    http_connection connection{transport};
    const bool is_open = transport.handshake();
    peer.certificate = uses_tls ? transport.certificate() : forwarded;
    for (bool stays_open = is_open; stays_open; stays_open = connection.stays_open()) {
      const auto request = connection.read_request();
      if (!request)
        connection.respond_with_problem(request.error().code == ec::too_large ? 431 : 400, request.error());
      else if (*request)
        answer_(connection, **request, peer);
    }
    transport.finish();
  } catch (...) {
    log_warning("request_failed", {}, log_field("reason", supervision::describe(std::current_exception())));
  }
  entrance_.leave(from, has_logged_in);
}

} // namespace signet::gateway
