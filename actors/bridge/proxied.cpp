#include "actors/bridge/proxied.hpp"

#include <algorithm>
#include <sstream>

namespace signet::proxied {
namespace {

namespace ip = boost::asio::ip;
using namespace std::string_view_literals;

constexpr auto text_start = "PROXY "sv, binary_start = "\r\n\r\n\0\r\nQUIT\n"sv;
constexpr std::size_t text_bytes_max = 107, binary_head_bytes = 16, binary_bytes_max = 4'096;

std::optional<address> read_address(const std::string& text) {
  boost::system::error_code problem;
  if (text.find_first_not_of("0123456789abcdefABCDEF.:") != std::string::npos)
    return std::nullopt;
  const auto found = ip::make_address(text, problem);
  return problem ? std::nullopt : std::optional{plain(found)};
}

/// PROXY TCP4|TCP6 source destination port port, or PROXY UNKNOWN; then CR LF
std::optional<header> read_text(std::string_view line) {
  if (!line.ends_with("\r\n"))
    return line.size() < text_bytes_max ? std::optional{header{1, {}}} : std::nullopt;
  std::istringstream words{std::string(line.substr(text_start.size()))};
  std::string family, source, destination, more;
  std::uint16_t from_port = 0, to_port = 0;
  if (words >> family && family == "UNKNOWN")
    return header{};
  if (!(words >> source >> destination >> from_port >> to_port) || words >> more ||
      (family != "TCP4" && family != "TCP6"))
    return std::nullopt;
  const auto client = read_address(source);
  return client && read_address(destination) ? std::optional{header{0, client}} : std::nullopt;
}

template <class Address>
std::optional<header> read_source(bytes_view addresses) {
  typename Address::bytes_type raw;
  if (addresses.size() < 2 * raw.size() + 4)
    return std::nullopt;
  std::copy_n(addresses.begin(), raw.size(), raw.begin());
  return header{0, plain(Address{raw})};
}

/// start 12 ‖ version and command u8 ‖ family and transport u8 ‖ length u16 ‖ source ‖ destination ‖ ports ‖ extensions
std::optional<header> read_binary(bytes_view raw) {
  constexpr std::uint8_t local = 0x20, proxy = 0x21, tcp4 = 0x11, tcp6 = 0x21;
  if (raw.size() < binary_head_bytes)
    return header{binary_head_bytes - raw.size(), {}};
  const auto size = binary_head_bytes + std::size_t{256} * raw[14] + raw[15];
  if ((raw[12] != local && raw[12] != proxy) || size > binary_bytes_max)
    return std::nullopt;
  if (raw.size() < size)
    return header{size - raw.size(), {}};
  if (raw[12] == local || (raw[13] != tcp4 && raw[13] != tcp6))
    return header{};
  const auto addresses = raw.subspan(binary_head_bytes);
  return raw[13] == tcp4 ? read_source<ip::address_v4>(addresses) : read_source<ip::address_v6>(addresses);
}

} // namespace

address plain(const address& which) {
  return which.is_v6() && which.to_v6().is_v4_mapped() ? ip::make_address_v4(ip::v4_mapped, which.to_v6()) : which;
}

bool is_among(const address& which, std::span<const address_range> proxies) {
  const auto raw = (which.is_v4() ? ip::make_address_v6(ip::v4_mapped, which.to_v4()) : which.to_v6()).to_bytes();
  return std::ranges::any_of(proxies, [&](const address_range& each) { return each.holds(raw); });
}

std::optional<header> read_header(bytes_view so_far) {
  const auto text = as_text(so_far);
  const auto begins = [&](std::string_view start) { return text.starts_with(start) || start.starts_with(text); };
  return begins(text_start) ? read_text(text) : begins(binary_start) ? read_binary(so_far) : std::nullopt;
}

std::optional<address> read_forwarded_for(std::string_view list, std::span<const address_range> proxies) {
  for (;;) {
    const auto comma = list.rfind(',');
    std::string last{list.substr(comma + 1)};
    std::erase_if(last, [](char c) { return c == ' ' || c == '\t'; });
    auto found = read_address(last);
    if (const auto with_port = parse_endpoint(last); !found && with_port)
      found = read_address(with_port->host);
    if (!found || comma == std::string_view::npos || !is_among(*found, proxies))
      return found;
    list = list.substr(0, comma);
  }
}

} // namespace signet::proxied
