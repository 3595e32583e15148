// An erasure list, as signet restore reads it from a file: what is read is written and read again unchanged.
#include "storage/backup/erasure_list.hpp"

#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace signet;
  const auto list = storage::read_erasure_list(as_text(bytes_view{data, size}));
  if (!list)
    return 0;
  const auto again = storage::read_erasure_list(storage::to_json(*list).dump());
  if (!again || again->erasures != list->erasures || again->rollbacks != list->rollbacks ||
      again->cluster != list->cluster)
    std::abort();
  return 0;
}
