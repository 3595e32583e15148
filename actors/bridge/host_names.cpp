#include "actors/bridge/host_names.hpp"

#include <boost/asio/ip/address.hpp>
#include <boost/beast/core/string.hpp>

#include <string>

namespace signet {

bool is_address_or_localhost(std::string_view host) {
  if (host.starts_with('[')) {
    const auto end = host.find(']');
    if (end == std::string_view::npos || (end + 1 < host.size() && host[end + 1] != ':'))
      return false;
    host = host.substr(1, end - 1);
  } else {
    host = host.substr(0, host.find(':'));
  }
  boost::system::error_code no_address;
  boost::asio::ip::make_address(std::string{host}, no_address);
  return !no_address || boost::beast::iequals({host.data(), host.size()}, "localhost");
}

} // namespace signet
