#include "gateway/replication/forwarding.hpp"

#include "gateway/replication/tunnel.hpp"

#include <boost/asio/ip/tcp.hpp>

namespace signet::gateway {
namespace {

descriptor connect_socket(const endpoint& to, int flags) {
  const boost::asio::ip::tcp::endpoint where{boost::asio::ip::make_address(to.host), to.port};
  descriptor out{::socket(where.protocol().family(), SOCK_STREAM | SOCK_CLOEXEC | flags, 0)};
  if (::connect(out.get(), where.data(), static_cast<socklen_t>(where.size())) != 0 && errno != EINPROGRESS)
    out.close();
  return out;
}

} // namespace

descriptor begin_connecting(const endpoint& to) { return connect_socket(to, SOCK_NONBLOCK); }

result<descriptor> connect_as_proxy(std::uint16_t port, const std::string& address) {
  auto out = connect_socket({"127.0.0.1", port}, 0);
  const auto header =
      address.contains(':') ? "PROXY TCP6 " + address + " ::1 1 1\r\n" : "PROXY TCP4 " + address + " 127.0.0.1 1 1\r\n";
  if (::send(out.get(), header.data(), header.size(), MSG_NOSIGNAL) != std::ssize(header))
    return fail_with_errno("cannot accept a forwarded connection", errno);
  return out;
}

std::string holder_text(const std::string& process, const std::string& link) { return process + " " + link; }

void greet_holder(const tunnel_end_ptr& link, const link_tls& tls, const public_key& gateway, client_protocol protocol,
                  const std::string& address, const std::function<void(bool)>& then) {
  bytes header{std::to_underlying(protocol)};
  append(header, as_bytes(address));
  header.resize(forwarding_header_bytes);
  link->begin_link(tls, gateway, false, [link, header, then](bool is_secure) {
    if (!is_secure)
      return then(false);
    link->write(header,
                [link, then](bool is_sent) { is_sent ? link->read(sizeof(std::uint64_t), then) : then(false); });
  });
}

result<reached_holder> probe_holder(const link_tls& tls, const public_key& gateway, const std::string& holder) {
  const auto link = holder.substr(holder.find(' ') + 1);
  const auto named = parse_endpoint(link).value_or(endpoint{});
  boost::asio::io_context io{1};
  boost::system::error_code unknown;
  for (const auto& each : boost::asio::ip::tcp::resolver{io}.resolve(named.host, "", unknown)) {
    const endpoint at{each.endpoint().address().to_string(), named.port};
    const auto end = std::make_shared<tunnel_end>(io, begin_connecting(at));
    bool serves = false;
    end->close_after(std::chrono::seconds{1});
    greet_holder(end, tls, gateway, client_protocol::probe, {}, [&](bool has_answered) {
      serves = has_answered;
      io.stop();
    });
    io.run();
    io.restart();
    if (serves)
      return reached_holder{at, read_u64(end->input.data())};
  }
  return fail(ec::unavailable, "the active gateway does not answer at " + link);
}

} // namespace signet::gateway
