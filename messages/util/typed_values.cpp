#include "messages/util/typed_values.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

namespace signet {
namespace {

struct span_unit {
  std::string_view brief, word;
  std::uint32_t seconds;
};
constexpr std::array<span_unit, 7> span_units{{{"y", "year", 365 * 86'400},
                                               {"d", "day", 86'400},
                                               {"h", "hour", 3'600},
                                               {"min", "minute", 60},
                                               {"s", "second", 1},
                                               {"w", "week", 7 * 86'400},
                                               {"mo", "month", 30 * 86'400}}};

} // namespace

result<std::uint32_t> read_span(std::string_view text) {
  std::string bare;
  for (const unsigned char c : text)
    if (!std::isspace(c))
      bare.push_back(static_cast<char>(std::tolower(c)));
  if (bare == "forever")
    return 0;
  double count = 0;
  const std::string word = std::from_chars(bare.data(), bare.data() + bare.size(), count, std::chars_format::fixed).ptr;
  for (const auto& unit : span_units)
    if (const auto seconds = count * unit.seconds; seconds >= 1 && seconds <= 100.0 * span_units[0].seconds)
      if (word == unit.brief || word == unit.word || word == std::string(unit.word) + "s")
        return static_cast<std::uint32_t>(std::llround(seconds));
  return fail(
      ec::configuration,
      "\"" + std::string(text) +
          "\" is no span from 1s to 100y; type a number with s, min, h, d, w, mo or y, such as 30d, or forever");
}

std::string span_text(std::uint32_t seconds) {
  const auto& unit =
      *std::ranges::find_if(span_units, [&](const span_unit& each) { return seconds % each.seconds == 0; });
  return seconds == 0 ? "for ever"
                      : std::to_string(seconds / unit.seconds) + " " + std::string(unit.word) +
                            (seconds == unit.seconds ? "" : "s");
}

} // namespace signet
