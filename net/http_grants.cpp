#include "net/http_grants.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <cstring>
#include <curl/curl.h>
#include <ifaddrs.h>
#include <memory>

namespace signet {
namespace {

/// IPv4 as ::ffff:a.b.c.d.
using ip_bytes = std::array<std::uint8_t, 16>;
constexpr ip_bytes no_ipv4{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF};
constexpr std::size_t ipv4_at = 12;

std::optional<ip_bytes> parse_ip(const char* text) {
  auto out = no_ipv4;
  return ::inet_pton(AF_INET, text, &out[ipv4_at]) == 1 || ::inet_pton(AF_INET6, text, out.data()) == 1
             ? std::optional{out}
             : std::nullopt;
}

bool is_in(const ip_bytes& address, const char* network, std::size_t bits) {
  const auto first = parse_ip(network).value();
  for (bits += std::strchr(network, '.') ? 8 * ipv4_at : 0; bits-- > 0;)
    if (((address.at(bits / 8) ^ first.at(bits / 8)) & (0x80 >> bits % 8)) != 0)
      return false;
  return true;
}

/// By the IANA registries of special-purpose addresses.
bool is_public_ip(const ip_bytes& address) {
  static constexpr auto special = std::to_array<std::pair<const char*, std::size_t>>({{"0.0.0.0", 8},
                                                                                      {"10.0.0.0", 8},
                                                                                      {"100.64.0.0", 10},
                                                                                      {"127.0.0.0", 8},
                                                                                      {"169.254.0.0", 16},
                                                                                      {"172.16.0.0", 12},
                                                                                      {"192.0.0.0", 24},
                                                                                      {"192.168.0.0", 16},
                                                                                      {"198.18.0.0", 15},
                                                                                      {"224.0.0.0", 3},
                                                                                      {"2001::", 23},
                                                                                      {"2002::", 16}});
  return (is_in(address, "0.0.0.0", 0) || is_in(address, "2000::", 3)) &&
         std::ranges::none_of(special, [&](const auto& each) { return is_in(address, each.first, each.second); });
}

ip_bytes bytes_of_ip(const sockaddr* from, int family) {
  auto out = no_ipv4;
  if (family == AF_INET)
    std::memcpy(&out[ipv4_at], &reinterpret_cast<const sockaddr_in*>(from)->sin_addr, 4);
  else
    std::memcpy(out.data(), &reinterpret_cast<const sockaddr_in6*>(from)->sin6_addr, out.size());
  return out;
}

/// Also if the machine does not tell.
bool is_in_own_network(const ip_bytes& address) {
  ifaddrs* first = nullptr;
  if (::getifaddrs(&first) != 0)
    return true;
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> all{first, ::freeifaddrs};
  for (const auto* each = first; each != nullptr; each = each->ifa_next) {
    const int family = each->ifa_addr && each->ifa_netmask ? each->ifa_addr->sa_family : AF_UNSPEC;
    if (family != AF_INET && family != AF_INET6)
      continue;
    const auto own = bytes_of_ip(each->ifa_addr, family), mask = bytes_of_ip(each->ifa_netmask, family);
    bool same = true;
    for (std::size_t i = 0; i < own.size(); ++i)
      same = same && ((own.at(i) ^ address.at(i)) & mask.at(i)) == 0;
    if (same)
      return true;
  }
  return false;
}

} // namespace

bool http_grants::allows_address(const std::string& address) const {
  const auto raw = parse_ip(address.c_str());
  return raw &&
         (addresses.contains(normal_address(address).value()) || (is_public_ip(*raw) && !is_in_own_network(*raw)));
}

std::optional<std::string> normal_address(const std::string& text) {
  const auto raw = parse_ip(text.c_str());
  if (!raw)
    return std::nullopt;
  std::array<char, INET6_ADDRSTRLEN> out{};
  const bool is_ipv4 = is_in(*raw, "0.0.0.0", 0);
  ::inet_ntop(is_ipv4 ? AF_INET : AF_INET6, raw->data() + (is_ipv4 ? ipv4_at : 0), out.data(), out.size());
  return out.data();
}

std::optional<std::string> host_of_url(const std::string& url) {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> parsed{curl_url(), curl_url_cleanup};
  const auto part = [&](CURLUPart which) {
    char* text = nullptr;
    std::string out = curl_url_get(parsed.get(), which, &text, CURLU_DEFAULT_PORT) == CURLUE_OK ? text : "";
    curl_free(text);
    std::ranges::transform(out, out.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
    return out;
  };
  if (url.find('\0') != std::string::npos ||
      curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), CURLU_DISALLOW_USER) != CURLUE_OK ||
      part(CURLUPART_SCHEME) != "https")
    return std::nullopt;
  return part(CURLUPART_HOST) + ":" + part(CURLUPART_PORT);
}

std::optional<std::string> normal_host_pattern(const std::string& text) {
  const std::string wildcard = text.starts_with("*.") ? "*." : "";
  const auto rest = text.substr(wildcard.size());
  const auto host = rest.find_first_of("/*?#") == std::string::npos ? host_of_url("https://" + rest) : std::nullopt;
  return host ? std::optional{wildcard + *host} : std::nullopt;
}

} // namespace signet
