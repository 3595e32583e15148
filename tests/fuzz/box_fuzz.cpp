// The same bytes as a box, as what stands in one, and as a reader record. What parses comes out the same when it is
// made again.
#include "messages/envelope/box.hpp"

#include <cstdlib>

using namespace signet;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const encryption_secret mine{secret_bytes::copy_of(bytes(32, 0x22))};
  static const auto key = make_box_key({&mine.key, 1}).value();
  const bytes_view raw{data, size};
  static_cast<void>(open_box(raw, {}, {}, {&mine, 1}));
  if (const auto contents = parse_box_contents(raw);
      contents && open_box(make_box(key, {}, {}, *contents), {}, {}, {&mine, 1}).value().contents != *contents)
    std::abort();
  if (const auto record = parse_reader(raw); record && !std::ranges::equal(encode(*record), raw))
    std::abort();
  return 0;
}
