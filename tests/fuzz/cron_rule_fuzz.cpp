// A cron rule and, after a line break, the name of a time zone: either an error or a run in the future.
#include "schedule.hpp"

#include <cstdlib>
#include <stdexcept>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace signet;
  const std::string text{as_text({data, size})};
  const auto line_end = text.find('\n');
  const bots::recurrence rule{.cron = text.substr(0, line_end),
                              .zone = line_end == std::string::npos ? "" : text.substr(line_end + 1)};
  constexpr wall_ms now{1'824'944'400'000}; // Europe sets its clocks back at this moment.
  try {
    if (bots::next_run(rule, now, now) <= now)
      std::abort();
  } catch (const std::invalid_argument& error) {
    if (std::string_view{error.what()}.size() > 1024)
      std::abort();
  }
  return 0;
}
