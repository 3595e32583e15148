// A TZif file: if it is accepted, its offsets are in range and each period ends after its start.
#include "time_zone.hpp"

#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using signet::bots::time_zone;
  const auto zone = time_zone::parse({data, size});
  if (!zone)
    return 0;
  constexpr std::int64_t year_10000 = 253'402'300'800;
  for (const std::int64_t start : {std::int64_t{0}, std::int64_t{2'140'000'000}, year_10000 - 100'000'000}) {
    auto time = start;
    for (int step = 0; step < 8 && time < year_10000; ++step) {
      const auto [offset, end] = zone->period_at(time);
      if (end <= time || std::abs(offset) > time_zone::offset_max)
        std::abort();
      time = end;
    }
  }
  return 0;
}
