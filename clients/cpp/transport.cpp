#include "clients/cpp/transport.hpp"

#include "clients/cpp/socket_transport.hpp"
#include "clients/cpp/websocket_transport.hpp"

#include <charconv>

namespace signet::client_core {

std::string node_url::text() const {
  static constexpr const char* schemes[] = {"", "mqtt", "mqtts", "ws", "wss"};
  return std::string(schemes[static_cast<int>(scheme)]) + "://" + host + ":" + std::to_string(port);
}

result<node_url> parse_node_url(const std::string& text) {
  const auto bad = [&](const std::string& why) {
    return fail(ec::configuration,
                "\"" + text + "\" " + why +
                    "; a node's address looks like mqtt://127.0.0.1:1883, mqtts://host:8883 or ws://host:8083/mqtt");
  };
  node_url out;
  out.given = text;
  const auto end = text.find("://");
  if (end == std::string::npos)
    return bad("names no scheme");
  const auto scheme = text.substr(0, end);
  if (scheme == "mqtt")
    out.scheme = node_url::scheme_kind::mqtt, out.port = 1883;
  else if (scheme == "mqtts")
    out.scheme = node_url::scheme_kind::mqtts, out.port = 8883;
  else if (scheme == "ws")
    out.scheme = node_url::scheme_kind::ws, out.port = 80;
  else if (scheme == "wss")
    out.scheme = node_url::scheme_kind::wss, out.port = 443;
  else
    return bad("has an unknown scheme");
  auto rest = text.substr(end + 3);
  if (auto slash = rest.find('/'); slash != std::string::npos) {
    if (out.scheme >= node_url::scheme_kind::ws)
      out.path = rest.substr(slash);
    rest = rest.substr(0, slash);
  }
  std::string port;
  if (!rest.empty() && rest.front() == '[') {
    const auto close = rest.find(']');
    if (close == std::string::npos)
      return bad("has a '[' without ']'");
    out.host = rest.substr(1, close - 1);
    if (close + 1 < rest.size() && rest[close + 1] == ':')
      port = rest.substr(close + 2);
  } else if (auto colon = rest.rfind(':'); colon != std::string::npos) {
    out.host = rest.substr(0, colon);
    port = rest.substr(colon + 1);
  } else {
    out.host = rest;
  }
  if (out.host.empty())
    return bad("names no host");
  if (!port.empty()) {
    auto [at, problem] = std::from_chars(port.data(), port.data() + port.size(), out.port);
    if (problem != std::errc{} || at != port.data() + port.size() || out.port == 0)
      return bad("has an invalid port");
  }
  return out;
}

result<std::unique_ptr<client_transport>> client_transport::connect(const node_url& url, const tls_trust& trust,
                                                                    deadline until, const connection_advice& advice) {
  auto socket = open_socket_transport(url, trust, until, advice);
  if (!socket || url.scheme < node_url::scheme_kind::ws)
    return socket;
  return open_websocket_transport(std::move(*socket), url, until);
}

} // namespace signet::client_core
