#include "storage/setup/addresses.hpp"

#include "messages/util/descriptor.hpp"

#include <algorithm>
#include <charconv>
#include <memory>

#include <arpa/inet.h>
#include <netdb.h>
#include <strings.h>

namespace signet {
namespace {

bool is_ip_address(const std::string& host) {
  in6_addr ignored{};
  return ::inet_pton(AF_INET, host.c_str(), &ignored) == 1 ||
         ::inet_pton(AF_INET6, host.substr(0, host.find('%')).c_str(), &ignored) == 1;
}

bool is_host_name(std::string_view host) {
  return host.find_first_not_of("0123456789.") != std::string_view::npos &&
         std::ranges::all_of(host, [](unsigned char c) { return std::isalnum(c) || c == '.' || c == '-' || c == '_'; });
}

template <class Number>
bool read_number(std::string_view text, Number& out) {
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), out);
  return problem == std::errc{} && end == text.data() + text.size();
}

std::unexpected<error> badly_written(std::string_view text, const std::string& why) {
  return fail(ec::configuration, "\"" + std::string(text) + "\" " + why);
}

} // namespace

result<endpoint> parse_endpoint(std::string_view text) {
  if (const auto scheme = text.find("://"); scheme != std::string_view::npos)
    return badly_written(text, "is a URL; write only \"" + std::string(text.substr(scheme + 3)) + "\"");
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos || colon == 0)
    return badly_written(text, "is not host:port, such as 127.0.0.1:1883 or [::1]:1883");
  auto host = text.substr(0, colon);
  if (host.front() == '[' && host.back() == ']')
    host = host.substr(1, host.size() - 2);
  endpoint out{std::string(host)};
  if (!read_number(text.substr(colon + 1), out.port))
    return badly_written(text.substr(colon + 1), "is not a port (0 to 65535)");
  if (::strcasecmp(out.host.c_str(), "localhost") == 0)
    out.host = "127.0.0.1";
  if (out.host == "*")
    return badly_written(
        text, "has no address; for all addresses of this machine, write \"0.0.0.0:" + std::to_string(out.port) + "\"");
  if (!is_ip_address(out.host) && !is_host_name(out.host))
    return badly_written(
        host, "is neither an IP address nor a host name of A-Z a-z 0-9 . -; write other letters in their xn-- form");
  return out;
}

result<endpoint> parse_listener(std::string_view text) {
  auto at = parse_endpoint(text);
  if (at && !is_ip_address(at->host))
    return badly_written(
        at->host, "is not an IP address; write an address of this machine (`ip address` lists them), or \"0.0.0.0:" +
                      std::to_string(at->port) + "\" for all of them");
  return at;
}

std::string listener_for_link(const std::string& link) {
  const auto at = parse_endpoint(link);
  if (!at || is_ip_address(at->host))
    return link;
  return (try_listening({"::", 0}) == 0 ? "[::]:" : "0.0.0.0:") + std::to_string(at->port);
}

int try_listening(const endpoint& at) {
  addrinfo wanted{}, *found = nullptr;
  wanted.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  if (::getaddrinfo(at.host.c_str(), std::to_string(at.port).c_str(), &wanted, &found) != 0)
    return EADDRNOTAVAIL;
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> held{found, ::freeaddrinfo};
  const descriptor socket{::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  const int on = 1;
  const bool bound = socket && ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                     ::bind(socket.get(), found->ai_addr, found->ai_addrlen) == 0;
  return bound ? 0 : errno;
}

bool address_range::holds(const address& which) const {
  const auto whole = bits / 8, rest = bits % 8;
  return std::equal(first.begin(), first.begin() + whole, which.begin()) &&
         (rest == 0 || (first[whole] ^ which[whole]) >> (8 - rest) == 0);
}

result<address_range> parse_address_range(const std::string& text) {
  const auto slash = text.find('/');
  const bool four = text.find(':') == std::string::npos;
  const unsigned width = four ? 32 : 128;
  address_range out{{}, width};
  if (::inet_pton(AF_INET6, ((four ? "::ffff:" : "") + text.substr(0, slash)).c_str(), out.first.data()) != 1 ||
      (four && text.find('.') == std::string::npos) ||
      (slash != std::string::npos && !read_number(text.substr(slash + 1), out.bits)) || out.bits > width)
    return badly_written(text, "is not an IP address or range; write \"10.0.0.5\" or \"10.0.0.0/24\"");
  out.bits += 128 - width;
  return out;
}

} // namespace signet
