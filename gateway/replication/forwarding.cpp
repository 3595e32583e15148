#include "gateway/replication/forwarding.hpp"

#include "gateway/replication/tunnel.hpp"
#include "messages/envelope/hmac.hpp"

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

bytes encode_forwarded_client(const forwarded_client& client) {
  bytes out;
  for (const auto& field : {client.address, client.certificate.name, client.certificate.serial,
                            std::to_string(client.certificate.issued_s)}) {
    const auto end = out.size() + client_certificate::field_bytes_max;
    append(out, as_bytes(field));
    out.resize(end);
  }
  return out;
}

/// Version 2 of the PROXY protocol, for IPv6. Its one extension holds the secret and the client.
bytes proxy_header_for(const boost::asio::ip::address& from, const forwarded_client& client, const digest& secret) {
  namespace ip = boost::asio::ip;
  using namespace std::string_view_literals;
  constexpr std::uint8_t private_extension = 0xE0;
  constexpr std::uint16_t destination_and_ports_bytes = 20, extension_bytes = digest::size + forwarded_client_bytes;
  bytes rest = to_bytes((from.is_v4() ? ip::make_address_v6(ip::v4_mapped, from.to_v4()) : from.to_v6()).to_bytes());
  rest.resize(rest.size() + destination_and_ports_bytes);
  rest.push_back(private_extension);
  append_u16(rest, extension_bytes);
  append(rest, secret.view());
  append(rest, encode_forwarded_client(client));
  auto out = to_bytes(as_bytes("\r\n\r\n\0\r\nQUIT\n\x21\x21"sv));
  append_u16(out, static_cast<std::uint16_t>(rest.size()));
  append(out, rest);
  return out;
}

} // namespace

forwarded_client decode_forwarded_client(bytes_view encoded) {
  const auto field = [&](std::size_t number) {
    const auto padded =
        as_text(encoded).substr(number * client_certificate::field_bytes_max, client_certificate::field_bytes_max);
    return std::string{padded.substr(0, padded.find('\0'))};
  };
  return {field(0), {field(1), field(2), std::strtoll(field(3).c_str(), nullptr, 10)}};
}

client_certificate read_proxied_certificate(const digest& secret, bytes_view header) {
  if (header.size() < digest::size + forwarded_client_bytes)
    return {};
  const auto extension = header.last(digest::size + forwarded_client_bytes);
  return are_equal_secrets(digest::from(extension.first(digest::size)).value(), secret)
             ? decode_forwarded_client(extension.subspan(digest::size)).certificate
             : client_certificate{};
}

descriptor begin_connecting(const endpoint& to) { return connect_socket(to, SOCK_NONBLOCK); }

result<descriptor> connect_as_proxy(std::uint16_t port, const forwarded_client& client, const digest& secret) {
  boost::system::error_code invalid;
  const auto header = proxy_header_for(boost::asio::ip::make_address(client.address, invalid), client, secret);
  auto out = connect_socket({"127.0.0.1", port}, 0);
  if (::send(out.get(), header.data(), header.size(), MSG_NOSIGNAL) != std::ssize(header))
    return fail_with_errno("cannot accept a forwarded connection", errno);
  return out;
}

std::string holder_text(const std::string& process, const std::string& link) { return process + " " + link; }

void greet_holder(const tunnel_end_ptr& link, const link_tls& tls, const public_key& gateway, client_protocol protocol,
                  const forwarded_client& client, const std::function<void(bool)>& then) {
  bytes header{std::to_underlying(protocol)};
  append(header, encode_forwarded_client(client));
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
