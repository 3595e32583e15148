// What a proxy says of its client, read as a connection reads it: never a byte beyond the header, and never without
// end.
#include "actors/bridge/proxied.hpp"

#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace signet;
  const bytes_view all{data, size};
  for (std::size_t taken = 0; taken <= size;) {
    const auto header = proxied::read_header(all.first(taken));
    if (!header || header->missing == 0)
      break;
    taken += header->missing;
    if (header->client || taken > 4'096)
      std::abort();
  }
  // Whatever a client has written before it, what the proxy has added counts.
  const std::array proxies{parse_address_range("10.0.0.0/8").value()};
  const std::string list{as_text(all)};
  (void)proxied::read_forwarded_for(list, proxies);
  (void)parse_address_range(list);
  if (proxied::read_forwarded_for(list + ", 192.0.2.7, 10.1.2.3", proxies) !=
      boost::asio::ip::make_address("192.0.2.7"))
    std::abort();
  return 0;
}
